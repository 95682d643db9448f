//go:build integration

package agent_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// simHost is the network of one start of an agent. It also runs the programs of its commands.
type simHost struct {
	port.Network
	world  *simWorld
	agent  int
	killed bool
	setups atomic.Int32 // that run now
}

// simRun is one run of a program.
type simRun struct {
	host     *simHost
	id       tasks.ID
	attempt  uint32
	number   int // among all runs of the world
	started  time.Time
	finished time.Time // zero unless it has written its outputs
	returned bool
}

func (r *simRun) isRunning() bool { return !r.returned && !r.host.killed }

// outputs returns the files that the run writes. The first begins with the number of the run.
func (r *simRun) outputs(t *simTask) (files [][]byte) {
	for _, c := range t.outputs {
		files = append(files, c.data)
	}

	files[0] = slices.Clone(files[0])
	binary.BigEndian.PutUint32(files[0], uint32(r.number))
	return files
}

// RunProgram runs the setup, or the command "work INDEX" for the task of the plan with that index.
func (h *simHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	if a.Task.Shell == simSetupLine {
		return h.setUp(ctx, spec)
	}

	w := h.world
	index, _ := strconv.Atoi(spec.Argv[1])
	t := w.plan.tasks[index]

	w.mu.Lock()
	run := &simRun{host: h, id: a.ID, attempt: a.N, number: len(w.runs), started: time.Now()}
	if !h.killed {
		w.runs = append(w.runs, run)
	}
	w.mu.Unlock()

	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		run.returned = true
	}()

	h.useInputs(t, spec)
	select {
	case <-time.After(t.lasts):
	case <-ctx.Done():
		return process.Failure(ctx, context.Cause(ctx))
	}

	for i, data := range run.outputs(t) {
		if err := os.WriteFile(filepath.Join(spec.Dir, simOutputName(i)), data, 0o644); err != nil {
			w.t.Errorf("task %d on n%d: %v", t.index, h.agent, err)
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if !h.killed {
		run.finished = time.Now()
	}
	return tasks.Outcome{}
}

// useInputs compares the inputs with the plan. Every third task then overwrites its files, which no
// other task may notice.
func (h *simHost) useInputs(t *simTask, spec *process.Spec) {
	compare := func(name string, got []byte, err error, want *simContent) {
		if err != nil || !bytes.Equal(got, want.data) {
			h.world.t.Errorf("task %d on n%d: %s differs from the submitted file: %d bytes, want %d; error: %v",
				t.index, h.agent, name, len(got), len(want.data), err)
		}
	}

	use := func(name string, want *simContent) {
		path := filepath.Join(spec.Dir, name)
		got, err := os.ReadFile(path)
		compare(name, got, err, want)

		if t.index%3 == 0 {
			os.WriteFile(path, []byte("changed by the task"), 0o644)
		}
	}

	for i, c := range t.inputs {
		use(simInputName(i), c)
	}
	for i, c := range t.tree {
		use(simTreeName(i), c)
	}
	if setup := h.world.plan.setup; setup != nil {
		use(simSetupProduct, setup.input)
	}
	if t.stdin != nil {
		got, err := io.ReadAll(spec.Stdin)
		compare("standard input", got, err, t.stdin)
	}
}
