//go:build integration

package scenarios

import (
	"context"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// fileList is a list of tasks for one worker, each with an input and a result of the same size.
type fileList struct {
	tasks     int
	slots     int
	fileBytes int64
	work      time.Duration

	bytesPerSecond int // 0: unlimited
	roundTrip      time.Duration
}

// The lists are the rows N1 and N2 of test/measure/README.md. Simulated time contains only the work and the waits
// for the link: 13.99 s and 5.45 s.
func TestFilesTravelWhileOtherTasksRun(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		list  fileList
		limit time.Duration
	}{
		{
			name:  "narrow link",
			list:  fileList{tasks: 12, slots: 1, fileBytes: 11 << 20, work: time.Second, bytesPerSecond: 12e6, roundTrip: 2 * time.Millisecond},
			limit: 14300 * time.Millisecond,
		},
		{
			name:  "long link",
			list:  fileList{tasks: 200, slots: 4, fileBytes: 100 << 10, work: 100 * time.Millisecond, roundTrip: 50 * time.Millisecond},
			limit: 6 * time.Second,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name == "narrow link" { // it moves 264 MiB
				suite.Thorough(t)
			}

			synctest.Test(t, func(t *testing.T) {
				took := c.list.run(t, c.list.startPool(t))

				t.Logf("the list took %v", took)
				if took > c.limit {
					t.Errorf("the list took %v, want at most %v", took, c.limit)
				}
			})
		})
	}
}

// startPool starts a master and the worker n2, and returns the master.
func (l fileList) startPool(t *testing.T) *agent.Agent {
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := (secret.Chain{{Secret: secret.New()}}).Save(secretFile); err != nil {
		t.Fatal(err)
	}

	c := agenttest.New(t, 2, agenttest.KeepState(t), func(_ int, cfg *agent.Config) {
		cfg.Network = &fileListHost{Network: cfg.Network, work: l.work}
		cfg.Slots = l.slots
		cfg.SecretFile = secretFile
		cfg.Logger = log.New(io.Discard, "", 0)
	})
	c.Delay(l.roundTrip / 2)
	c.Net.SetRate(c.Host(2), l.bytesPerSecond)
	c.WaitMembers(t)
	return c.Agent(1)
}

// run returns the time until the master has all results.
func (l fileList) run(t *testing.T, master *agent.Agent) time.Duration {
	began := time.Now()
	batch, err := master.OpenBatch(tasks.On("n2"), tasks.DefaultOptions(), 0)
	if err != nil {
		t.Fatal(err)
	}

	noise := rand.NewChaCha8([32]byte{})
	for range l.tasks {
		hash, size, err := master.PutBlob(t.Context(), io.LimitReader(noise, l.fileBytes))
		if err != nil {
			t.Fatal(err)
		}

		input := tasks.Input{Name: "in", Content: tasks.Content{Blob: hash, Size: size}}
		task := tasks.Task{Kind: tasks.Command, Argv: []string{"work"}, Inputs: []tasks.Input{input}, Outputs: []string{"out"}}
		if _, err := batch.Add(t.Context(), &task); err != nil {
			t.Fatal(err)
		}
	}
	batch.Seal()

	for r := range batch.Results(t.Context()) {
		if len(r.Outputs) != 1 || r.Outputs[0].Size != l.fileBytes {
			t.Fatalf("result = %+v, want one file of %d bytes", r, l.fileBytes)
		}
	}
	return time.Since(began)
}

// fileListHost is the network of an agent, and runs its programs.
type fileListHost struct {
	port.Network
	work time.Duration
}

// RunProgram sleeps, and writes a changed copy of its input.
func (h *fileListHost) RunProgram(ctx context.Context, _ *execution.Attempt, spec *process.Spec) tasks.Outcome {
	data, err := os.ReadFile(filepath.Join(spec.Dir, "in"))
	if err != nil {
		return process.Failure(ctx, err)
	}

	time.Sleep(h.work)
	data[0]++
	if err := os.WriteFile(filepath.Join(spec.Dir, "out"), data, 0o644); err != nil {
		return process.Failure(ctx, err)
	}
	return tasks.Outcome{}
}
