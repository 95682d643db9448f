package worker

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// succeedsAtStop runs programs that have exited with 0 just before their stop, while this output is still in their pipe.
func succeedsAtStop(output string) func(*Config) {
	return func(cfg *Config) {
		cfg.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			<-ctx.Done()
			io.WriteString(a.Stdout, output)
			return tasks.Outcome{}
		})
	}
}

func TestSuccessWhoseOutputIsDiscardedAtStopRunsAgain(t *testing.T) {
	for name, c := range map[string]struct {
		stop         func(*Worker, context.Context) error
		output, want string
	}{
		"close":                {(*Worker).Close, "done\n", "result 1 busy"},
		"close without output": {(*Worker).Close, "", "result 1"},
		"stop":                 {(*Worker).Stop, "done\n", "result 1"},
		"master does not read": {(*Worker).Stop, strings.Repeat("x", 2*wire.Window), "result 1 busy"},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, 1, succeedsAtStop(c.output), func(t *testing.T, r *rig) {
				l, h := r.link("m")
				offer(l, "m", 1)
				time.Sleep(time.Minute)
				h.take()

				if err := c.stop(r.w, t.Context()); err != nil {
					t.Fatal(err)
				}
				expect(t, h, c.want)
			})
		})
	}
}
