package worker

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestSuccessCountsUnlessSignalMayHaveCausedIt(t *testing.T) {
	const (
		long  = 20 * time.Second
		short = 400 * time.Millisecond

		counts  = "started 1, result 1"
		repeats = "started 1, result 1 busy"
	)

	// Times count from the start of the program. 0 is never.
	for name, c := range map[string]struct {
		code                        tasks.Code
		end, continued, stop, drain time.Duration
		want                        string
	}{
		"just before the stop":       {end: long, stop: long + endWait/2, want: repeats},
		"just after the stop":        {end: long, stop: long - endWait/2, want: repeats},
		"without its output":         {code: tasks.Failed, end: long, stop: long + endWait/2, want: repeats},
		"slow save after SIGCONT":    {end: long, continued: time.Second, stop: time.Second, want: repeats},
		"short task after SIGCONT":   {end: short, continued: short / 2, stop: time.Second, want: repeats},
		"short task does not wait":   {end: short, stop: short + time.Millisecond, want: counts},
		"long before the stop":       {end: long, stop: long + 2*endWait, want: counts},
		"only the agent is stopped":  {end: long, stop: long / 2, want: counts},
		"stop after a suspension":    {end: long, continued: time.Second, stop: long / 2, want: counts},
		"SIGCONT without a stop":     {end: short, continued: short / 2, want: counts},
		"drain just before the exit": {end: long, drain: long - endWait/2, want: counts},
	} {
		t.Run(name, func(t *testing.T) {
			var began time.Time
			configure := func(cfg *Config) {
				cfg.SharesSignals = true
				cfg.LastContinued = func() time.Time {
					if c.continued == 0 {
						return time.Time{}
					}
					return began.Add(c.continued)
				}
				cfg.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome {
					began = time.Now()
					time.Sleep(c.end)
					return tasks.Outcome{Code: c.code}
				})
			}

			inRig(t, 1, configure, func(t *testing.T, r *rig) {
				l, h := r.link("m")
				offer(l, "m", 1)
				if c.stop > 0 {
					time.AfterFunc(c.stop, r.w.BeginStop)
				}
				if c.drain > 0 {
					time.AfterFunc(c.drain, func() { r.w.Drain(t.Context()) })
				}

				time.Sleep(2 * long)
				expect(t, h, c.want)
			})
		})
	}
}
