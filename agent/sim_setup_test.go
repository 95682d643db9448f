//go:build integration

package agent_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

const (
	simSetupLine = "install"
	// simSetupInput is the file that the setup reads. It copies the file to simSetupProduct, in two halves.
	simSetupInput   = "lock"
	simSetupProduct = "installed"
)

// simSetupOutput is what a setup prints before and after its pause.
var simSetupOutput = []string{"resolving\n", "finished\n"}

// simSetup is the setup that all tasks of a world share.
type simSetup struct {
	input     *simContent
	lasts     time.Duration
	failsOnce bool // on each worker, so the jobs need retries
}

// drawSetup gives every third world a setup.
func (p *simPlan) drawSetup(d simDice) {
	if p.seed%3 != 0 {
		return
	}

	p.setup = &simSetup{input: newSimContent(d.data(simMinBytes)), lasts: d.millis(300, 2000), failsOnce: d.oneIn(2)}
	if p.setup.failsOnce {
		for i := range p.jobs {
			p.jobs[i].atMostOnce = false
		}
	}

	// Setups run early, so the other faults rarely meet one.
	kind := simFaultKinds[int(p.seed/3-1)%len(simFaultKinds)]
	p.faults = append(p.faults, simFault{simStrike: simStrike{kind, setupRuns}, lasts: d.millis(50, 2500)})
}

// setUp runs the setup. One that fails or is stopped leaves half of its product, which no task may see.
func (h *simHost) setUp(ctx context.Context, spec *process.Spec) tasks.Outcome {
	h.setups.Add(1)
	defer h.setups.Add(-1)

	// The tasks compare the product, and so find errors of these calls.
	setup := h.world.plan.setup
	product := filepath.Join(spec.Dir, simSetupProduct)
	data, _ := os.ReadFile(filepath.Join(spec.Dir, simSetupInput))
	os.WriteFile(product, data[:len(data)/2], 0o644)
	io.WriteString(spec.Stdout, simSetupOutput[0])

	select {
	case <-time.After(setup.lasts):
	case <-ctx.Done():
		return process.Failure(ctx, context.Cause(ctx))
	}

	if _, hasTried := h.world.triedSetup.Swap(h.agent, true); setup.failsOnce && !hasTried {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}

	os.WriteFile(product, data, 0o644)
	io.WriteString(spec.Stderr, simSetupOutput[1])
	return tasks.Outcome{}
}

// checkSetupLogs checks that the output of setups has no gap and no repetition, and is not that of a task.
func (w *simWorld) checkSetupLogs(s *simSubmitted) {
	if len(s.result.Stdout) > 0 {
		w.t.Errorf("%v; it has the output %q", s, s.result.Stdout)
	}

	run, err := w.Agent(simMaster).Run(s.result.Run)
	w.must(err)
	logs, err := run.SetupLogs()
	w.must(err)

	for _, log := range logs {
		want := simSetupOutput[0]
		if log.State == tasks.SetupStateDone {
			want = strings.Join(simSetupOutput, "")
		}

		isIntact := strings.HasPrefix(string(log.Output), want) && strings.HasPrefix(strings.Join(simSetupOutput, ""), string(log.Output))
		if !isIntact || log.State == tasks.SetupStateRunning {
			w.t.Errorf("%v; its setup on %s is %s with the output %q", s, log.Worker, log.State, log.Output)
		}
	}
}
