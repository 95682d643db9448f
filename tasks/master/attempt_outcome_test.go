package master

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestFilesOfRepeatedAttemptAreReleased(t *testing.T) {
	for name, failure := range map[string]tasks.Outcome{
		"retried": {Code: tasks.Exit, Exit: 1},
		"busy":    {Code: tasks.Busy},
	} {
		t.Run(name, func(t *testing.T) {
			failure.Outputs = []tasks.OutputFile{{Name: "log", Content: tasks.Content{Blob: strings.Repeat("a", 64), Size: 1 << 20}}}
			var calls atomic.Int32
			run := func(context.Context, *execution.Attempt) tasks.Outcome {
				if calls.Add(1) == 1 {
					return failure
				}
				return succeeded()
			}

			inBubble(t, 1, run, func(t *testing.T, b *cluster) {
				var released atomic.Int32
				b.m.mu.Lock()
				contents := contentsOf(&b.m.cfg)
				contents.fetch = func(context.Context, string, *tasks.Content) error { return nil }
				contents.release = func(*tasks.Content) { released.Add(1) }
				b.m.mu.Unlock()

				got := b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry = 1 })))[0]
				if got.State != tasks.StateDone || released.Load() != 1 {
					t.Errorf("the task is %s, and %d files were released; want done and 1", got.State, released.Load())
				}
			})
		})
	}
}
