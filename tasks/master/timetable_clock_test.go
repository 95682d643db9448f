package master

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// wrongClock is a wall clock that a test can set. The clock of the bubble stands for the monotonic one.
type wrongClock struct{ ahead atomic.Int64 }

func (c *wrongClock) set(ahead time.Duration) { c.ahead.Store(int64(ahead)) }
func (c *wrongClock) now() time.Time          { return time.Now().Add(time.Duration(c.ahead.Load())) }

// withWrongClock restarts the master with a clock that is right so far.
func (b *cluster) withWrongClock() *wrongClock {
	clock := &wrongClock{}
	b.change = func(cfg *Config) { cfg.Now = clock.now }
	b.killMaster()
	b.restartMaster()
	return clock
}

func TestScheduleContinuesAfterClockIsSet(t *testing.T) {
	const hour = time.Hour

	// The schedule begins at midnight. After 62 minutes the clock gets each error in turn, for two minutes.
	// The runs are counted during the hour that follows.
	for _, c := range []struct {
		name, every string
		errors      []time.Duration
		want        int
	}{
		{"interval, ahead for a while", "5m", []time.Duration{5 * hour, 0}, 12},
		{"interval, behind for a while", "5m", []time.Duration{-5 * hour, 0}, 12},
		{"interval, set forward", "5m", []time.Duration{5 * hour}, 12},
		{"interval, set back before its start", "5m", []time.Duration{-5 * hour}, 12},
		{"all hours, ahead for a while", "*/5 * * * *", []time.Duration{5 * hour, 0}, 12},
		{"all hours, set back", "*/5 * * * *", []time.Duration{-5 * hour}, 12},
		{"times of day that were jumped over", "*/5 0-9 * * *", []time.Duration{5 * hour, 0}, 12},
		{"times of day that have run", "10,20 0 * * *", []time.Duration{-hour}, 0},
		{"a single time that has run", "30 * * * *", []time.Duration{-45 * time.Minute}, 0},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(c.name, func(t *testing.T) {
				suite.ThoroughUnless(t, !restarts)
				var s starts
				withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
					clock := b.withWrongClock()
					b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: c.every, Zone: "UTC"})))
					time.Sleep(62 * time.Minute)

					for _, ahead := range c.errors {
						clock.set(ahead)
						if restarts {
							b.killMaster()
							b.restartMaster()
						}
						time.Sleep(2 * time.Minute)
					}

					before := len(s.all())
					time.Sleep(hour)
					if got := len(s.all()) - before; got != c.want {
						t.Errorf("%d runs in the next hour, want %d; with restarts: %t", got, c.want, restarts)
					}
				})
			})
		}
	}
}

func TestClockThatWasBehindRepeatsNoRun(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		clock := b.withWrongClock()
		b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "5 0 * * *", Zone: "UTC"})))
		time.Sleep(10 * time.Minute)

		clock.set(-1000 * 24 * time.Hour)
		time.Sleep(2 * time.Minute)
		b.killMaster()
		clock.set(0)
		b.restartMaster()
		time.Sleep(10 * time.Minute)

		if n := len(s.all()); n != 1 {
			t.Errorf("%d runs have started, want 1", n)
		}
	})
}

// Ids never go back, so they keep the time of a clock that was ahead.
func TestScheduleWithIDFromFutureStartsInTime(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		b.m.ids.TakeAt(1, time.Now().Add(5*time.Hour))
		b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "20s"})))
		time.Sleep(70 * time.Second)

		if n := len(s.all()); n != 3 {
			t.Errorf("%d runs have started, want 3", n)
		}
	})
}

func TestClockThatWasAheadStartsNoRunBeforeFirstTime(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		clock := b.withWrongClock()
		first := time.Now().Add(time.Hour)
		b.submit(cmd("x", tasks.Any(), starting(tasks.Start{At: first, Every: "5m"})))

		clock.set(5 * time.Hour)
		time.Sleep(2 * time.Minute)
		clock.set(0)
		before := len(s.all())
		time.Sleep(time.Hour)

		later := s.all()[before:]
		isEarly := func(e started) bool { return e.at.Before(first) }
		if len(later) != 1 || slices.ContainsFunc(later, isEarly) {
			t.Errorf("the later starts are %v, want one at %v", later, first)
		}
	})
}

// The clock may be set back between the submission of a run and its release.
func TestRunOfScheduleDoesNotWaitForClock(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		daily := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "24h"}))).ID()
		b.submit(cmd("x", tasks.Any(), starting(tasks.Start{At: time.Now().Add(5 * time.Hour), Schedule: daily})))
		time.Sleep(time.Minute)

		if n := len(s.all()); n != 1 {
			t.Errorf("%d runs have started, want 1", n)
		}
	})
}
