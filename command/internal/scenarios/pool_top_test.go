//go:build integration

package scenarios

import (
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTopNeedsTerminal(t *testing.T) {
	t.Parallel()
	cmdtest.NewConsole("").Want(t, []string{"top"}, 2, "",
		"scagent top: standard output is not a terminal; use scagent members or scagent tasks, with -json for programs (see: scagent top -h)\n")
	cmdtest.NewConsole("").Want(t, []string{"top", "-json"}, 2, "",
		"scagent top: unknown flag -json; use scagent members -json or scagent tasks -json (see: scagent top -h)\n")
	dumb := cmdtest.NewConsole("")
	dumb.Terminal, dumb.Vars["TERM"] = true, "dumb"
	dumb.Want(t, []string{"top"}, 2, "",
		"scagent top: standard output is not a terminal; use scagent members or scagent tasks, with -json for programs (see: scagent top -h)\n")
}
