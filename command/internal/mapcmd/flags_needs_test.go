package mapcmd

import (
	"fmt"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/slotmark"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

func TestSlotNumberIsLeftToTheWorker(t *testing.T) {
	for _, c := range []struct {
		args     []string
		shell    string
		usesSlot bool
	}{
		{[]string{"-shell", "x $(({%} - 1)) {}"}, "x $(({%} - 1)) 'a b'", true},
		{[]string{"-env", "GPU={%}", "-shell", "x {}"}, "x 'a b'", true},
		{[]string{"-shell", "x {}"}, "x 'a b'", false},
	} {
		o, err := cmdtest.Parsed(mapFlags, append(c.args, ":::", "a b"))
		if err != nil {
			t.Fatal(err)
		}
		got := newTemplate(o, &tasks.Task{Kind: tasks.Command, Shell: c.args[len(c.args)-1]}).task(&replacement.Input{Text: "a b"})
		if got.Shell != c.shell || got.UsesSlot != c.usesSlot {
			t.Errorf("map %q: line %q, UsesSlot %t; want %q, %t", c.args, got.Shell, got.UsesSlot, c.shell, c.usesSlot)
		}
	}
}

func TestSlotMarkInInputStaysAsTyped(t *testing.T) {
	for _, c := range []struct {
		common tasks.Task
		args   []string
		want   string
	}{
		{tasks.Task{Kind: tasks.Command}, []string{"x", "{}-{%}", "{}", ":::", "a{%}"}, `["x" "a{%}-3" "a{%}"]`},
		{tasks.Task{Kind: tasks.Command, Shell: "x {} {%}"}, []string{"-shell", "x {} {%}", ":::", "{%}"}, `x '{%}' 3`},
		{tasks.Task{Kind: tasks.Command}, []string{"-env", "V={%}:{}", "x", "{}", ":::", "{%}"}, `["x" "{%}"] V=3:{%}`},
		{tasks.Task{Kind: tasks.Function, Name: "f"}, []string{"-func", "f", "{}", "{%}", ":::", "{%}"}, `["{%}" 3]`},
	} {
		o, err := cmdtest.Parsed(mapFlags, c.args)
		if err == nil {
			err = o.openSources(nil, func(string) {})
		}
		if err != nil {
			t.Fatal(err)
		}
		o.table.closeUnread()

		maker := newTaskMaker(o, newTemplate(o, &c.common))
		item, err := maker.itemOf(&openJob{Input: replacement.Input{Text: c.args[len(c.args)-1], Seq: 1}})
		if err != nil {
			t.Fatal(err)
		}
		item.Task.Env = item.Env
		task, _ := slotmark.Fill(*item.Task, 3)

		got := task.Shell
		switch {
		case task.Argv != nil:
			got = fmt.Sprintf("%q", task.Argv)
		case task.Args != nil:
			got = fmt.Sprintf("%s", task.Args)
		}
		for name, value := range task.Env {
			got += " " + name + "=" + value
		}

		if got != c.want {
			t.Errorf("map %q runs %s, want %s", c.args, got, c.want)
		}
	}
}
