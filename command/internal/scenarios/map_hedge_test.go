//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// wantHedge checks that the run with the printed id has the option.
func (u *retryUser) wantHedge(printed string) {
	u.t.Helper()
	id, err := tasks.ParseID(printed)
	if err != nil {
		u.t.Fatal(err)
	}

	run, err := u.backend.Run(id)
	if err != nil || !run.Options.Hedge {
		u.t.Errorf("run %s lacks the option hedge; error: %v", id, err)
	}
}

func TestRetryKeepsHedge(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.run(0, "map -detach -hedge fail ::: a b")
		u.wantHedge(id)
		u.run(2, "wait %s", id)

		u.run(1, "retry -attempts 1 %s", id)
		if strings.Count(u.stderr, "\n") != 1 || !strings.Contains(u.stderr, "hedge needs at least 2 attempts") {
			u.t.Errorf("retry -attempts 1 says %q, want one line about hedge", u.stderr)
		}

		u.wantHedge(u.run(0, "retry %s", id))
	})
}

func TestHedgeIsRefusedWithOneAttempt(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.run(125, "map -hedge -attempts 1 echo ::: a")
		if !strings.Contains(u.stderr, "-hedge can't be used with -attempts 1") {
			u.t.Errorf("map says %q", u.stderr)
		}
	})
}
