package tasks_test

import (
	"encoding/json"
	"maps"
	"reflect"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestParseResources(t *testing.T) {
	r, err := ParseResources("matlab=5,memory=512MiB,gpu=0")
	if want := "gpu=0,matlab=5,memory=536870912"; err != nil || r.String() != want {
		t.Errorf("ParseResources = %v, %v, want %s", r, err, want)
	}
	if got, want := r.Rounded(), "gpu=0,matlab=5,memory=537MB"; got != want {
		t.Errorf("Rounded = %q, want %q", got, want)
	}
	for text, want := range map[string]string{
		"gpu": "expected gpu=N", "gpu=-1": "expected gpu=N", "gpu=4097": "0 to 4096", "GPU=1": "lowercase letters", "=1": "NAME=N",
		"memory=8": "at least 1MiB", "memory=much": "memory=8GB", Beside + "=1": "NAME=N",
	} {
		if _, err := ParseResources(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseResources(%q) = %v, want an error with %q", text, err, want)
		}
	}
}

func TestNeedsOfOmitsAmountsOfZero(t *testing.T) {
	if got := NeedsOf("gpu=0", 1); got != nil {
		t.Errorf("NeedsOf(gpu=0, 1) = %#v, want nil", got)
	}
	if got, want := NeedsOf("gpu=1,matlab=0", NoSlot), (Resources{GPU: 1, Beside: 1}); !maps.Equal(got, want) {
		t.Errorf("NeedsOf(gpu=1,matlab=0, NoSlot) = %v, want %v", got, want)
	}
}

func TestWithSlotFillsCopyOfTask(t *testing.T) {
	with := func(slot, arg string) Task {
		return Task{Shell: "x " + slot, Dir: "/d" + slot, Argv: []string{"-g" + slot}, Env: map[string]string{"G": slot}, Args: []json.RawMessage{json.RawMessage(arg)}}
	}
	task := with("{%}", `"{%}"`)
	got, changed := task.WithSlot(3)
	if want := with("3", "3"); !changed || !reflect.DeepEqual(got, want) {
		t.Errorf("WithSlot(3) = %+v, %t, want %+v", got, changed, want)
	}
	if !reflect.DeepEqual(task, with("{%}", `"{%}"`)) {
		t.Errorf("WithSlot changed its receiver to %+v", task)
	}
	if _, changed := got.WithSlot(4); changed {
		t.Error("WithSlot reports a change of a task without {%}")
	}
}

func TestFractionOfGPUPointsToSharing(t *testing.T) {
	for _, text := range []string{"gpu=0.25", "gpu=1/4"} {
		if _, err := ParseResources(text); err == nil || !strings.Contains(err.Error(), "-resource gpu=4") {
			t.Errorf("ParseResources(%q) = %v, want a hint about -resource", text, err)
		}
	}
}
