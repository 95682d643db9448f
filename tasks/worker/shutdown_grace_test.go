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

// makesFileInAMinute runs programs whose result has a file that the master must fetch.
func makesFileInAMinute(cfg *Config) {
	cfg.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Minute)
		content := tasks.Content{Blob: strings.Repeat("1", 64), Size: 5 << 20}
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "big", Content: content}}}
	})
}

func TestDrainWaitsUntilFilesOfResultAreFetched(t *testing.T) {
	for name, release := range map[string]func(*wire.Link){
		"the master has them": func(l *wire.Link) { l.SendAck(key("m", 1), wire.MaxFrameBytes) },
		"the master has gone": func(l *wire.Link) { l.Close(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, 1, makesFileInAMinute, func(t *testing.T, r *rig) {
				l, _ := r.link("m")
				offer(l, "m", 1)
				time.Sleep(time.Second)

				drained := make(chan error, 1)
				go func() { drained <- r.w.Drain(t.Context()) }()
				time.Sleep(2 * time.Minute)
				if len(drained) > 0 {
					t.Fatal("Drain has returned before the master had the file")
				}

				release(l)
				time.Sleep(time.Second)
				if len(drained) == 0 || <-drained != nil {
					t.Error("Drain has not succeeded")
				}
			})
		})
	}
}
