package master

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// A follower that comes late gets the lines in their order, also after a restart of the master.
func TestLateFollowersGetOutputInOrder(t *testing.T) {
	withJournals(t, 1, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		for i := range 4 {
			fmt.Fprintf(a.Stdout, "step %d\n", i)
			time.Sleep(time.Second)
			fmt.Fprintf(a.Stderr, "error in %d%s\n", i, strings.Repeat(".", minUnloadBytes))
			time.Sleep(time.Second)
		}
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		id := b.submitMany(1, tasks.Any())[0]
		followed := func(when string) {
			t.Helper()
			if got, want := strings.ReplaceAll(b.followed(id), ".", ""), "step 0\nerror in 0\nstep 1\nerror in 1\nstep 2\nerror in 2\nstep 3\nerror in 3\n"; got != want {
				t.Errorf("%s a follower gets %q, want %q", when, got, want)
			}
		}
		time.Sleep(4500 * time.Millisecond)
		followed("in the middle of the task")
		followed("after the task")
		b.killMaster()
		b.restartMaster()
		followed("after a restart")
	})
}
