package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/execution"
)

func TestStepOfClockIsNoRunningTime(t *testing.T) {
	// The second worker ends while the clock is wrong.
	lasts := map[string]time.Duration{"w1": 10 * time.Minute, "w2": 3 * time.Minute}
	run := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		time.Sleep(lasts[a.Node])
		return tasks.Outcome{}
	}

	for name, errors := range map[string][2]time.Duration{
		"set forward":        {5 * time.Hour, 5 * time.Hour},
		"set back":           {-5 * time.Hour, -5 * time.Hour},
		"ahead for a while":  {5 * time.Hour, 0},
		"behind for a while": {-5 * time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 2, run, func(t *testing.T, b *cluster) {
				clock := b.withWrongClock()
				time.Sleep(time.Minute)
				check := func(what string, got, want time.Duration) {
					t.Helper()
					if got.Round(time.Minute) != want {
						t.Errorf("%s has run for %v, want %v", what, got, want)
					}
				}

				several := b.submit(cmd("x", tasks.All(), func(o *tasks.Options) { o.Detached = true })).ID()
				time.Sleep(2 * time.Minute)

				clock.set(errors[0])
				task, err := b.m.Task(taskid.Follow(several))
				if err != nil {
					t.Fatal(err)
				}
				check("the open task", clock.now().Sub(task.Started), 2*time.Minute)
				check("the open run", clock.now().Sub(b.summary(several).StartedAt), 2*time.Minute)

				time.Sleep(2 * time.Minute)
				clock.set(errors[1])
				time.Sleep(time.Hour)

				for range 2 {
					s := b.summary(several)
					check("the ended run", s.FinishedAt.Sub(s.StartedAt), 10*time.Minute)
					b.killMaster()
					b.restartMaster()
				}
			})
		})
	}
}
