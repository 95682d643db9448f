//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"
)

func TestRetryThatNeverRanHidesNoOutput(t *testing.T) {
	for _, line := range []string{"submit -detach -on w1 fail a", "map -detach -on w1 fail-on b ::: a b c"} {
		asRetryUser(t, func(u *retryUser) {
			id := u.run(0, "%s", line)
			u.run(0, "logs -f %s", id)
			want := u.run(0, "logs %s", id)

			busy := u.run(0, "map -detach -on w1 slow ::: %s", strings.Repeat("x ", 200))
			time.Sleep(time.Second) // it fills the worker

			for range 2 {
				round := u.run(0, "retry %s", id)
				if got := u.run(0, "logs %s", id); got != want {
					u.t.Errorf("while the retry waits, logs prints %q, want %q", got, want)
				}

				u.run(0, "cancel %s", round)
				u.run(130, "wait %s", id)

				for _, logs := range []string{"logs -f", "logs"} {
					got := u.run(0, "%s %s", logs, id)
					if got != want || strings.Count(u.stderr, "earlier round") != 1 {
						u.t.Errorf("%s of %s prints %q and %q; want %q and one notice", logs, line, got, u.stderr, want)
					}
				}
			}

			u.run(0, "cancel %s", busy)
			u.run(0, "retry %s", id)
			u.run(0, "logs -f %s", id)
			if got := u.run(0, "logs %s", id); got != want || u.stderr != "" {
				u.t.Errorf("after a retry that ran, logs prints %q and %q; want %q", got, u.stderr, want)
			}
		})
	}
}
