package cmdutil

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestSignalDuringAnswerToSubmissionStopsRunOnce(t *testing.T) {
	c := client.ForHandler(server.NewHandler(apitest.New(t, nil), server.Options{}))
	defer c.Close()

	for range 20 {
		stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr")) // several goroutines write to it
		if err != nil {
			t.Fatal(err)
		}
		env := &Env{Stderr: stderr, Signals: func(bool) (<-chan os.Signal, func()) { return nil, func() {} }}

		Interruptibly(env, func(_ context.Context, i *Interrupter) (int, error) {
			i.Submitting(c)
			var wg sync.WaitGroup
			i.mu.Lock()
			wg.Go(func() { i.Submitted(tasks.ID{1}) })
			time.Sleep(2 * time.Millisecond)
			wg.Go(func() { i.signal(os.Interrupt) })
			time.Sleep(2 * time.Millisecond)
			i.mu.Unlock()
			i.mu.Lock() // a mutex that has kept a waiter from it for a millisecond passes from one waiter to the next
			time.Sleep(2 * time.Millisecond)
			i.mu.Unlock()
			wg.Wait()
			return 0, nil
		})
		stderr.Close()

		said, err := os.ReadFile(stderr.Name())
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(said), "stopping the tasks"); n != 1 {
			t.Fatalf("the run was stopped %d times", n)
		}
	}
}
