//go:build integration

package scenarios

import (
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTopNeedsTerminal(t *testing.T) {
	t.Parallel()
	cmdtest.NewConsole("").Want(t, []string{"top"}, 2, "",
		"scagent: error: top needs a terminal\nscagent: hint: in a script, use scagent members or scagent tasks, which also accept -json\n")
	cmdtest.NewConsole("").Want(t, []string{"top", "-json"}, 2, "",
		"scagent: error: unknown flag -json\nscagent: hint: use scagent members -json or scagent tasks -json\n")
	dumb := cmdtest.NewConsole("")
	dumb.Terminal, dumb.Vars["TERM"] = true, "dumb"
	dumb.Want(t, []string{"top"}, 2, "",
		"scagent: error: top needs a terminal\nscagent: hint: in a script, use scagent members or scagent tasks, which also accept -json\n")
}
