package worker

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

func TestCopyWaitsForOutputThatTheMasterDelays(t *testing.T) {
	var hasReturned atomic.Bool
	saveWhilePrinting := func(cfg *Config) {
		cfg.Runners[tasks.Command] = runFunc(func(ctx context.Context, at *execution.Attempt) tasks.Outcome {
			go at.Stdout.Write(make([]byte, wire.Window+1))
			time.Sleep(time.Second)

			c := &checkpoints{a: (*attempt)(at.Stdout.(*stdout))}
			c.AwaitOutput(ctx, 100*time.Millisecond)
			hasReturned.Store(true)
			return tasks.Outcome{}
		})
	}

	inRig(t, 1, saveWhilePrinting, func(t *testing.T, r *rig) {
		l, _ := r.link("a")
		offer(l, "a", 1)

		time.Sleep(2 * time.Second)
		if hasReturned.Load() {
			t.Fatal("AwaitOutput has returned while a write waits")
		}

		l.SendWindow(key("a", 1), wire.Window)
		time.Sleep(time.Second)
		if !hasReturned.Load() {
			t.Error("AwaitOutput still waits after the write")
		}
	})
}
