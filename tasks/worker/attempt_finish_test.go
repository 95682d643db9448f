package worker

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// The program handles a SIGTERM from Slurm, and exits just before the agent handles its own.
func TestFailureAtSharedSignalRunsElsewhere(t *testing.T) {
	for name, c := range map[string]struct {
		shared    bool
		stopAfter time.Duration
		want      string
	}{
		"shared signal":    {true, endWait / 2, "result 1 busy"},
		"earlier failure":  {true, 2 * endWait, "result 1 exit"},
		"separate signals": {false, endWait / 2, "result 1 exit"},
	} {
		t.Run(name, func(t *testing.T) {
			fail := func(context.Context, *execution.Attempt) tasks.Outcome {
				time.Sleep(2 * time.Second)
				return tasks.Outcome{Code: tasks.Exit, Exit: 1}
			}
			configure := func(cfg *Config) {
				cfg.SharesSignals = c.shared
				cfg.Runners[tasks.Command] = runFunc(fail)
			}

			inRig(t, 1, configure, func(t *testing.T, r *rig) {
				l, h := r.link("m")
				offer(l, "m", 1)
				time.Sleep(time.Second)
				h.take()

				time.Sleep(time.Second + c.stopAfter)
				r.w.BeginStop()
				time.Sleep(endWait)
				expect(t, h, c.want)
			})
		})
	}
}

// On a busy host, a program may end before the timer for its start message has run.
func TestStartMessagePrecedesResultDespiteLateTimer(t *testing.T) {
	configure := func(cfg *Config) {
		cfg.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(2 * startedDelay)
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		})
	}

	inRig(t, 1, configure, func(t *testing.T, r *rig) {
		r.w.mu.Lock()
		r.w.started = time.AfterFunc(time.Hour, func() {})
		r.w.mu.Unlock()

		l, h := r.link("m")
		offer(l, "m", 1)
		time.Sleep(time.Second)
		expect(t, h, "started 1, result 1 exit")
	})
}
