package home

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestStartWaitsOnlyForAnAgentThatIsLeaving(t *testing.T) {
	for name, c := range map[string]struct{ announced, releasedAfter, want time.Duration }{
		"running":  {0, time.Hour, 0},
		"leaving":  {time.Minute, 10 * time.Second, 10 * time.Second},
		"too slow": {time.Minute, time.Hour, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				state, err := tryLock(filepath.Join(dir, "lock"))
				if err != nil {
					t.Fatal(err)
				}

				old := &Home{N: 1, state: state}
				defer old.Release()
				defer time.AfterFunc(c.releasedAfter, func() { old.Release() }).Stop()
				if c.announced > 0 {
					old.MarkLeaving(c.announced)
				}

				began := time.Now()
				OSEnv().AwaitLeaving(t.Context(), dir, func(int) {})
				if waited := time.Since(began); waited < c.want || waited > c.want+leavingPoll {
					t.Errorf("waited %s, want %s", waited, c.want)
				}
			})
		})
	}
}
