package worker

import (
	"bytes"
	"log"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

func TestFailedWriteOfCheckpointIsLogged(t *testing.T) {
	for name, syncErr := range map[string]error{"record": nil, "copy": journal.ErrFull} {
		t.Run(name, func(t *testing.T) {
			var logged bytes.Buffer
			onFullDisk := func(cfg *Config) {
				cfg.Logger = log.New(&logged, "", 0)
				cfg.Journal = &disk{full: true}
				cfg.Sync = func(*tasks.Content) error { return syncErr }
			}

			inRig(t, 1, onFullDisk, func(t *testing.T, r *rig) {
				saved := tasks.CheckpointCopy{Content: tasks.Content{Blob: "new"}}
				c := &checkpoints{a: &attempt{w: r.w, durable: true}, waiting: []tasks.CheckpointCopy{saved}, latest: saved.Blob}
				c.record()
				synctest.Wait()

				if got := logged.String(); !strings.Contains(got, "a checkpoint cannot be written") {
					t.Errorf("the log has %q, want a warning about the checkpoint", got)
				}
			})
		})
	}
}
