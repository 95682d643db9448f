//go:build linux

package cmdrun_test

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/harness/checkpointtest"
)

func TestLastCopyIsSavedUnlessItsWriterWasKilled(t *testing.T) {
	const waits = `; echo ready; while :; do sleep 0.02; done`

	for _, c := range []struct {
		name  string
		line  string // it is stopped when it prints "ready"
		grace time.Duration
		want  string
	}{
		{"failure", `echo new >state; exit 1`, time.Minute, "new"},
		{"saves at the signal", `trap "echo new >state; exit 143" TERM` + waits, time.Minute, "new"},
		{"saves below a shell that the signal ends", `sh -c 'trap "sleep 0.2; echo new >state; exit 1" TERM` + waits + `'; true`, time.Minute, "new"},
		{"has renamed, and is ended by the signal", `echo 1 >next; mv next state; echo new >next; mv next state` + waits, time.Minute, "new"},

		{"success", `echo new >state`, time.Minute, "good"},
		{"writes in place, and is ended by the signal", `echo half >state` + waits, time.Minute, "good"},
		{"has a new file open at the signal", `rm state; exec 3>state; echo half >&3` + waits, time.Minute, "good"},
		{"grace is over", `trap "echo half >state; sleep 300" TERM` + waits, 200 * time.Millisecond, "good"},
		{"grace is over below a shell", `sh -c 'trap "echo half >state; sleep 300" TERM` + waits + `'; true`, 200 * time.Millisecond, "good"},
		{"crash", `echo half >state; kill -KILL $$`, time.Minute, "good"},
		{"crash below a shell", `sh -c 'echo half >state; kill -KILL $$'; exit $?`, time.Minute, "good"},
		{"leaves a writer behind", `exec 3>state; echo half >&3; sleep 300 >/dev/null 2>&1 & exit 1`, time.Minute, "good"},
	} {
		t.Run(c.name, func(t *testing.T) {
			saver := &checkpointtest.Saver{}
			for _, line := range []string{"echo good >state; exit 1", c.line} {
				f := newFixture(t, workdir.Config{}, tasks.Task{Shell: line, Added: tasks.Added{Grace: c.grace}, Checkpoint: &tasks.Checkpoint{Paths: []string{"state"}}})
				saver.Attach(&f.attempt)

				ready := f.out.await("ready")
				ctx, cancel := context.WithCancel(t.Context())
				go func() {
					select {
					case <-ready:
						cancel()
					case <-ctx.Done():
					}
				}()

				f.run(ctx)
				cancel()
			}

			if got := saver.Files(); got != "state="+c.want {
				t.Errorf("the checkpoint has %q, want state=%s; problems: %q", got, c.want, saver.Problems())
			}
		})
	}
}
