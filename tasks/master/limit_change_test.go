package master

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

func limitOf(text string) (l tasks.Limit) {
	if err := l.UnmarshalText([]byte(text)); err != nil {
		panic(err)
	}
	return l
}

func newLimit(text string) tasks.Change { return tasks.Change{Limit: limitOf(text)} }

// limitedFor returns the options of a detached job of an owner.
func limitedFor(owner, limits string) func(*tasks.Options) {
	return func(o *tasks.Options) {
		o.Owner = owner
		o.Limits = limits
		o.Detached = true
		o.Unmatched = true
		o.WaitWorkers = tasks.DetachedWait
	}
}

func (b *cluster) changeLimit(owner, limit string, wantJobs int) {
	b.t.Helper()
	n, err := b.m.ChangeLimit(b.t.Context(), ownership.Identity{Owner: owner}, limitOf(limit))
	if n != wantJobs || err != nil {
		b.t.Fatalf("ChangeLimit(%s, %s) = %d, %v; want %d", owner, limit, n, err, wantJobs)
	}
}

// wantLimits checks the limits that are in force for a run.
func (b *cluster) wantLimits(id tasks.ID, want string) {
	b.t.Helper()
	if got := b.runByID(id).summarize().Settings.Limits; got != want {
		b.t.Errorf("the run has the limits %q, want %q", got, want)
	}
}

func (l *limitLog) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.runs = nil
}

func TestChangedLimitReachesBacklog(t *testing.T) {
	for _, c := range []struct{ name, from, to string }{
		{"fewer at once", "api=3", "api=1"},
		{"more at once", "api=1", "api=3"},
		{"lower rate", "api=3/10s", "api=1/10s"},
		{"higher rate", "api=1/10s", "api=3/10s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withLimitLog(t, 3, func(t *testing.T, b *cluster, l *limitLog) {
				for range 5 {
					b.submit(cmd("x 2s", tasks.Any(), limitedFor("ann@a", c.from)))
				}
				b.detachedList("x 2s", 3*blockTasks, 0, limitedFor("ann@a", c.from))
				time.Sleep(time.Second)
				b.changeLimit("ann@a", c.to, 6)

				want := limitOf(c.to)
				for _, when := range []string{"after the change", "after a restart"} {
					l.forget()
					time.Sleep(time.Minute)
					if got := l.peak("x", want.Per); got != want.N {
						t.Errorf("the peak %s is %d, want %d", when, got, want.N)
					}

					b.killMaster()
					b.restartMaster()
				}
			})
		})
	}
}

func TestChangeLimitSelectsOwnJobsWithThatLimit(t *testing.T) {
	withLimitLog(t, 0, func(t *testing.T, b *cluster, _ *limitLog) {
		own := limitedFor("ann@a", "api=5,api=9/1m")
		submit := func(options ...func(*tasks.Options)) tasks.ID {
			return b.submit(cmd("x 1s", tasks.Any(), options...)).ID()
		}

		single := submit(own)
		changed := []tasks.ID{
			single,
			submit(own, starting(tasks.Start{At: time.Now().Add(time.Hour)})),
			submit(own, starting(tasks.Start{After: []tasks.ID{single}})),
			submit(own, hourly),
			b.detachedList("x 1s", 3, 0, own),
			b.detachedList("x 1s", 3, 0, own, hourly),
		}
		ofBob := submit(limitedFor("bob@a", "api=5"))
		onlyRate := submit(limitedFor("ann@a", "api=9/1m"))
		b.changeLimit("ann@a", "api=2", len(changed))
		b.changeLimit("ann@a", "db=2", 0)

		for range 2 {
			for _, id := range changed {
				b.wantLimits(id, "api=2,api=9/1m")
			}
			b.wantLimits(ofBob, "api=5")
			b.wantLimits(onlyRate, "api=9/1m")

			b.killMaster()
			b.restartMaster()
		}
	})
}

func TestChangeCannotAddLimit(t *testing.T) {
	withLimitLog(t, 0, func(t *testing.T, b *cluster, _ *limitLog) {
		for limits, want := range map[string]string{"": "has no -limit", "api=5/1s,db=1": "api=5/1s,db=1"} {
			r := b.submit(cmd("x 1s", tasks.Any(), limitedFor("ann@a", limits)))
			c := holding(true)
			c.Limit = limitOf("api=1")

			if err := r.Change(t.Context(), c); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Change of a job with %q = %v, want an error with %q", limits, err, want)
			}
			if got := r.summarize().Settings; got != (Settings{Limits: limits}) {
				t.Errorf("the rejected change left %+v", got)
			}
		}
	})
}

func TestRetriesAndScheduledRunsGetChangedLimit(t *testing.T) {
	withLimitLog(t, 1, func(t *testing.T, b *cluster, _ *limitLog) {
		first := b.submit(cmd("x 1s fails", tasks.Any(), limitedFor("ann@a", "api=5")))
		b.changeRun(first.ID(), newLimit("api=2"))
		b.wait(first)

		again, err := b.m.Repeat(first.ID())
		if err != nil || again.Options.Limits != "api=2" {
			t.Errorf("the retry has the limits %q (%v), want api=2", again.Options.Limits, err)
		}

		schedule := b.detachedList("x 1m", 3, 0, limitedFor("ann@a", "api=5"), hourly)
		b.changeRun(schedule, newLimit("api=2"))
		run, err := b.runByID(schedule).RunNow(t.Context(), Changes{})
		if err != nil {
			t.Fatal(err)
		}
		b.wantLimits(run.ID(), "api=2")

		b.changeLimit("ann@a", "api=1", 2)
		b.wantLimits(run.ID(), "api=1")
	})
}

func TestRestartCompletesInterruptedLimitChange(t *testing.T) {
	withLimitLog(t, 0, func(t *testing.T, b *cluster, _ *limitLog) {
		own := limitedFor("ann@a", "api=5")
		for _, id := range []tasks.ID{b.submit(cmd("x 1s", tasks.Any(), own)).ID(), b.detachedList("x 1s", 3, 0, own)} {
			before, err := b.journal.Get(record.KindRun, id)
			if err != nil {
				t.Fatal(err)
			}

			b.changeRun(id, newLimit("api=1"))
			b.killMaster()
			b.replaceRecord(record.KindRun, id, func([]byte) []byte { return before })
			b.restartMaster()
			b.m.syncJournal()
			b.wantLimits(id, "api=1")
		}
	})
}

func TestBacklogLimitFollowsOpenJobs(t *testing.T) {
	withLimitLog(t, 1, func(t *testing.T, b *cluster, _ *limitLog) {
		submit := func(owner, limits, want string) {
			t.Helper()
			got := ""
			if l := b.submit(cmd("x 1m", tasks.Any(), limitedFor(owner, limits))).BacklogLimit(); l != (tasks.Limit{}) {
				got = l.String()
			}
			if got != want {
				t.Errorf("BacklogLimit of %s for %s = %q, want %q", limits, owner, got, want)
			}
		}

		submit("ann@a", "api=5", "")
		submit("ann@a", "api=5,api=9/1m", "")
		submit("bob@a", "api=2", "")

		b.killMaster()
		b.restartMaster()
		submit("ann@a", "api=2", "api=5")

		b.changeLimit("ann@a", "api=2", 3)
		submit("ann@a", "api=2", "")

		time.Sleep(time.Hour)
		b.m.mu.Lock()
		defer b.m.mu.Unlock()
		if len(b.m.backlog) > 0 {
			t.Errorf("all jobs have ended, but the backlog has %v", b.m.backlog)
		}
	})
}
