//go:build linux

package cmdrun_test

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

func TestStoppedTaskReturnsSavedFiles(t *testing.T) {
	const (
		saves = `trap "touch state; exit 1" INT TERM; sh -c 'echo ready; exec sleep 300' & wait`
		// The outer shell exits at the signal.
		childSaves = `sh -c 'trap "sleep 0.2; touch state; exit 1" TERM; echo ready; while :; do sleep 0.02; done'; true`
	)

	for _, c := range []struct {
		name   string
		line   string
		reason tasks.StopReason
		files  int
	}{
		{"cancel", saves, tasks.StopCancel, 1},
		{"interrupt", saves, tasks.StopInterrupt, 1},
		{"cancel of a program below a shell", childSaves, tasks.StopCancel, 1},
		{"unwanted attempt", saves, tasks.StopSuperfluous, 0},
		{"kill", "touch state; " + saves, tasks.StopKill, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, workdir.Config{}, tasks.Task{Shell: c.line, Outputs: []string{"state"}, Added: tasks.Added{Grace: time.Minute}})
			ready := f.out.await("ready")
			ctx, cancel := context.WithCancelCause(t.Context())
			go func() {
				<-ready
				cancel(&tasks.StopError{Reason: c.reason})
			}()

			out := f.run(ctx)

			if out.Code != tasks.Cancelled || len(out.Outputs) != c.files {
				t.Errorf("Run = %v with %d files, want cancelled with %d", out.Code, len(out.Outputs), c.files)
			}
		})
	}
}
