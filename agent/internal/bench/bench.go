package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/runner/function"
)

// workerWait is how long a bench waits for the first worker.
const workerWait = 3 * time.Second

// ErrRunning is returned by Runner.Run while another benchmark is in progress.
var ErrRunning error = &api.Error{Code: api.CodeTooMany, Status: http.StatusServiceUnavailable,
	Message: "another benchmark is running on this agent, and would distort the results; hint: wait for it to finish"}

// Agent is the part of an agent through which a bench submits its tasks.
type Agent interface {
	DryRun(ctx context.Context, s tasks.Submission) ([]master.Choice, error)
	Call(ctx context.Context, t tasks.Task, target tasks.Target) (tasks.Result, error)
	Submit(ctx context.Context, s tasks.Submission) (*master.Run, error)
	OpenBatch(target tasks.Target, options tasks.Options, limit int) (Batch, error)
	PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error)
	// ExpireBlob discards a payload once it has been measured.
	ExpireBlob(hash string)
}

// Batch is a job to which a benchmark adds tasks one by one. Its methods are those of master.Batch.
type Batch interface {
	Add(ctx context.Context, t *tasks.Task) (tasks.ID, error)
	Seal()
	Results(ctx context.Context) iter.Seq[tasks.Result]
	Cancel(reason tasks.StopReason)
}

// Runner runs one bench at a time. The zero value is ready for use.
type Runner struct {
	running atomic.Bool
}

// Running reports whether a bench is running.
func (rn *Runner) Running() bool { return rn.running.Load() }

// Run measures the pool through agent a, whose node id is self, and passes each figure to report.
// The caller must have validated r. Run stops early if ctx is done, report returns an error or a
// task fails, and returns that error.
func (rn *Runner) Run(ctx context.Context, a Agent, self string, r api.BenchRequest, report func(api.Figure) error) error {
	if !rn.running.CompareAndSwap(false, true) {
		return ErrRunning
	}
	defer rn.running.Store(false)

	if len(r.Only) == 0 {
		r.Only = api.BenchGroups
	}
	r.Inflight = cmp.Or(r.Inflight, api.DefaultBenchInflight)
	r.Size = cmp.Or(r.Size, api.DefaultBenchSizeBytes)

	b := &bench{agent: a, self: self, r: r, report: report, others: map[tasks.Kind]bool{}}
	groups := slices.DeleteFunc([]group{
		{api.BenchLatency, noop, b.latency},
		{api.BenchThroughput, noop, func(ctx context.Context) error { return b.throughput(ctx, "noop_throughput", noop) }},
		{api.BenchCommand, nothing, func(ctx context.Context) error { return b.throughput(ctx, "command_throughput", nothing) }},
		{api.BenchPayload, nothing, b.payload},
		{api.BenchFanout, noop, b.fanout},
	}, func(g group) bool { return !slices.Contains(r.Only, g.name) })

	for _, g := range groups { // fail now if a worker is missing, instead of halfway through
		if err := b.findWorkers(ctx, g.task); err != nil {
			return err
		}
	}

	for _, g := range groups {
		err := g.measure(ctx)
		var failed *tasks.RunError
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.As(err, &failed):
			return &api.Error{Code: api.CodeTaskFailed, Status: http.StatusBadGateway, Message: g.name + ": " + failed.Error()}
		case err != nil:
			return fmt.Errorf("%s: %w", g.name, err)
		}
	}
	return nil
}

// These are the tasks that the benchmarks run. They can be shared, since running a task doesn't
// modify it.
var (
	noop    = &tasks.Task{Kind: tasks.Function, Name: function.Noop}
	nothing = &tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}
)

// group is a set of related measurements. It needs a worker that can run task.
type group struct {
	name    string
	task    *tasks.Task
	measure func(context.Context) error
}

// bench is one call of Runner.Run.
type bench struct {
	agent  Agent
	self   string           // the id of the agent's node
	r      api.BenchRequest // with the defaults filled in
	report func(api.Figure) error
	// others records, for each kind of task, whether a worker on another node can run it. Latency
	// and payloads are measured on other nodes if possible, because a local task doesn't use the
	// network.
	others map[tasks.Kind]bool
}

// findWorkers returns an error if no worker can run t. Otherwise, it records in b.others whether
// one of those workers is on another node.
func (b *bench) findWorkers(ctx context.Context, t *tasks.Task) error {
	if _, found := b.others[t.Kind]; found {
		return nil
	}

	choices, err := b.agent.DryRun(ctx, b.submission(t, b.all()))
	if errors.Is(err, tasks.ErrNoMatch) && len(b.others) > 0 {
		err = fmt.Errorf("%w; hint: measure only latency, throughput and fanout, which don't run commands", err)
	}
	if err != nil {
		return err
	}

	b.others[t.Kind] = slices.ContainsFunc(choices, func(c master.Choice) bool { return c.Takes && c.Worker.ID != b.self })
	return nil
}

// all returns a target that matches every worker being measured.
func (b *bench) all() tasks.Target {
	return tasks.Target{All: b.r.Where == "", Where: b.r.Where}
}

// one returns a target for a single worker that can run tasks of kind k. It excludes this node if
// another one will do.
func (b *bench) one(k tasks.Kind) tasks.Target {
	t := tasks.Target{Where: b.r.Where, N: 1}
	if b.others[k] {
		t.Except = []string{b.self}
	}
	return t
}

func (b *bench) submission(t *tasks.Task, target tasks.Target) tasks.Submission {
	s := tasks.Submission{Task: *t, Target: target, Options: tasks.DefaultOptions()}
	s.Options.WaitWorkers = workerWait
	s.Options.Ephemeral = true
	return s
}
