package clockstep

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWatcherReportsStepsButNoSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ahead, slept time.Duration
		w := NewWatcher(func() time.Time { return time.Now().Add(ahead + slept) })
		w.slept = func() time.Duration { return slept }
		w.lastSlept = 0

		for _, c := range []struct{ step, sleep time.Duration }{
			{0, 0}, {5 * time.Hour, 0}, {0, 0}, {-5 * time.Hour, 0}, {0, 8 * time.Hour}, {time.Minute, time.Hour},
		} {
			time.Sleep(time.Minute)
			ahead += c.step
			slept += c.sleep

			if _, got := w.Read(); got != c.step {
				t.Errorf("Read after a step of %v and a sleep of %v = %v", c.step, c.sleep, got)
			}
		}
	})
}
