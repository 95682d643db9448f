package mapcmd

import (
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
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
