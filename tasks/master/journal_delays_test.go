package master

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// startTimes records when attempts start.
type startTimes struct {
	mu    sync.Mutex
	times []time.Time
}

// runner returns a runner that takes a second, and ends with an outcome.
func (s *startTimes) runner(o tasks.Outcome) runner {
	return func(context.Context, *execution.Attempt) tasks.Outcome {
		s.mu.Lock()
		s.times = append(s.times, time.Now())
		s.mu.Unlock()

		time.Sleep(time.Second)
		return o
	}
}

// gaps returns the times between successive starts.
func (s *startTimes) gaps() (gaps []time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for i := 1; i < len(s.times); i++ {
		gaps = append(gaps, s.times[i].Sub(s.times[i-1]))
	}
	return gaps
}

// restartEvery kills and restarts the master at an interval, for a total time.
func (b *cluster) restartEvery(interval, total time.Duration) {
	for range total / interval {
		time.Sleep(interval)
		b.killMaster()
		b.restartMaster()
	}
}

func TestRestartKeepsTheWaitForARetry(t *testing.T) {
	const wait = 10 * time.Minute // too long to be doubled

	for name, failure := range map[string]tasks.Outcome{
		"task":  {Code: tasks.Exit, Exit: 1},
		"setup": {Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: brokenText},
	} {
		t.Run(name, func(t *testing.T) {
			var starts startTimes
			withJournals(t, 1, starts.runner(failure), func(t *testing.T, b *cluster) {
				ids := b.submitMany(1, tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 2, wait })
				b.restartEvery(3*time.Minute, 45*time.Minute)

				if r, _ := b.m.Task(ids[0]); r.State != tasks.StateFailed {
					t.Errorf("after all its retries the task is %s, want failed", r.State)
				}

				gaps := starts.gaps()
				if len(gaps) != 2 || slices.Min(gaps) < wait || slices.Max(gaps) > wait+wait/4+5*time.Second {
					t.Errorf("the gaps between attempts are %v, want two of %v plus jitter", gaps, wait)
				}
			})
		})
	}
}

func TestRestoredWaitIgnoresClockThatIsBehind(t *testing.T) {
	var starts startTimes
	withJournals(t, 1, starts.runner(tasks.Outcome{Code: tasks.Exit, Exit: 1}), func(t *testing.T, b *cluster) {
		ids := b.submitMany(1, tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 1, time.Minute })
		time.Sleep(10 * time.Second)

		b.killMaster()
		b.change = func(c *Config) { c.Now = func() time.Time { return time.Now().Add(-24 * time.Hour) } }
		b.restartMaster()

		b.awaitFinal(ids)
		if gaps := starts.gaps(); len(gaps) != 1 || gaps[0] > 2*time.Minute {
			t.Errorf("the gaps between attempts are %v, want one of under two minutes", gaps)
		}
	})
}

func TestRestartKeepsThePauseBetweenTasks(t *testing.T) {
	const pause = 10 * time.Minute
	paused := func(o *tasks.Options) { o.Pace = &tasks.Pace{Pause: pause} }

	for name, submit := range map[string]func(*testing.T, *cluster){
		"all workers": func(_ *testing.T, b *cluster) { b.submit(cmd("x", tasks.All(), paused)) },
		"list": func(t *testing.T, b *cluster) {
			o := durableOptions(true)
			paused(&o)
			if err := openNumbers(t, b.m, o, 3).Commit(); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var starts startTimes
			withJournals(t, 3, starts.runner(succeeded()), func(t *testing.T, b *cluster) {
				submit(t, b)
				b.restartEvery(3*time.Minute, 30*time.Minute)

				gaps := starts.gaps()
				if len(gaps) != 2 || slices.Min(gaps) < pause || slices.Max(gaps) > pause+5*time.Second {
					t.Errorf("the gaps between tasks are %v, want two of %v", gaps, pause)
				}
			})
		})
	}
}
