package slotmark

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestFillChangesCopyOfTask(t *testing.T) {
	with := func(slot, arg string) tasks.Task {
		return tasks.Task{Shell: "x " + slot, Dir: "/d" + slot, Argv: []string{"-g" + slot}, Env: map[string]string{"G": slot}, Args: []json.RawMessage{json.RawMessage(arg)}}
	}
	task := with("{%}", `"{%}"`)
	got, changed := Fill(task, 3)
	if want := with("3", "3"); !changed || !reflect.DeepEqual(got, want) {
		t.Errorf("Fill(3) = %+v, %t, want %+v", got, changed, want)
	}
	if !reflect.DeepEqual(task, with("{%}", `"{%}"`)) {
		t.Errorf("Fill changed its argument to %+v", task)
	}
	if _, changed := Fill(got, 4); changed {
		t.Error("Fill reports a change of a task without {%}")
	}
}

func TestSlotKeepsPlacesOfShellValues(t *testing.T) {
	var task tasks.Task
	task.SetShell([]tasks.ShellPart{{Text: "run " + tasks.SlotMark + " "}, {Text: "a b", IsValue: true}})
	filled, _ := Fill(task, 7)

	want := []tasks.ShellPart{{Text: "run 7 "}, {Text: "a b", IsValue: true}, {}}
	if got, err := filled.ShellParts(); err != nil || !slices.Equal(got, want) {
		t.Errorf("ShellParts() with a slot = %v, %v; want %v", got, err, want)
	}
	if _, err := task.ShellParts(); err != nil {
		t.Errorf("ShellParts() of the original task = %v", err)
	}
}
