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
		// The failures have one cause, and so one message. Other lines may name a worker that fails everything.
		if said := con.Err.String(); countMessages(said)-strings.Count(said, "it now gets one at a time\n") != 1 {
			t.Errorf("%d failures: want one message about them, got:\n%s", n, said)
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
	lines := strings.SplitAfter(withoutJobIDs(con.Err.String()), "\n")
	slices.Sort(lines)

	const want = `scagent: error: 1 of 8 tasks failed on w1 with exit status 2 (input "2")
scagent: error: 6 of 8 tasks failed on w1 with exit status 1 (inputs "1", "1", "1", "1", "1" and 1 more)
scagent: hint: rerun them with: scagent retry -wait ID
scagent: hint: see the failures with: scagent status ID
`
	if got := strings.Join(lines, ""); got != want {
		t.Errorf("stderr is\n%swant\n%s", got, want)
	}
}
