//go:build integration

package scenarios

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestMapExitStatus(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	for n, want := range map[int]int{0: 0, 1: 1, 100: 100, 101: 101, 300: 101} {
		con := cmdtest.NewConsole(strings.Repeat("1\n", n))
		if got := command.Run(&con.Env, []string{"map", "-addr", addr, "exit"}); got != want {
			t.Errorf("%d failures: status %d, want %d", n, got, want)
		}
		// The failures have one cause, and so one line. Other lines may name a worker that fails everything.
		if said := con.Err.String(); strings.Count(said, "\n")-strings.Count(said, "it gets one at a time\n") != 1 {
			t.Errorf("%d failures: want one line about them, got:\n%s", n, said)
		}
	}
}

func TestFailuresAreGroupedByCause(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	con := cmdtest.NewConsole("")
	if got := command.Run(&con.Env, []string{"map", "-addr", addr, "-on", "w1", "exit", ":::", "1", "2", "1", "1", "1", "1", "1", "0"}); got != 7 {
		t.Errorf("status %d, want 7", got)
	}
	lines := strings.SplitAfter(con.Err.String(), "\n")
	slices.Sort(lines)
	if got, want := strings.Join(lines, ""), "scagent: 6 failed: exit 1, on w1: input 1, \"1\"; 3, \"1\"; 4, \"1\"; 5, \"1\"; 6, \"1\"; and 1 more\nscagent: input 2, \"2\", on w1: exit 2\n"; got != want {
		t.Errorf("stderr is\n%swant\n%s", got, want)
	}
}
