package worker

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

func TestStopDoesNotFailTheTemporaryFilesOfAFinishedProgram(t *testing.T) {
	slowlyKeepingFiles := func(cfg *Config) {
		cfg.KeepTemp = func(ctx context.Context, _ string) (tasks.Content, error) {
			time.Sleep(2 * time.Second)
			return tasks.Content{}, context.Cause(ctx)
		}
		cfg.Runners[tasks.Command] = runFunc(func(_ context.Context, at *execution.Attempt) tasks.Outcome {
			if _, err := at.KeepTemp("part"); err != nil {
				return tasks.Outcome{Code: tasks.Internal, Text: err.Error()}
			}
			return tasks.Outcome{}
		})
	}

	inRig(t, 1, slowlyKeepingFiles, func(t *testing.T, r *rig) {
		l, heard := r.link("a")
		offer(l, "a", 1, func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, OutputsTemp: []string{"part"}})
		})

		time.Sleep(time.Second)
		r.w.Vacate(tasks.ID{})
		time.Sleep(2 * time.Second)

		if got, want := heard.take(), "result 1"; !strings.HasSuffix(got, want) {
			t.Errorf("the master has heard %q, want %q", got, want)
		}
	})
}
