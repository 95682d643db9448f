package agent

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/runner/function"
)

// benchWait is how long a bench waits for the first worker.
const benchWait = 3 * time.Second

// Limits of a measurement without BenchRequest.N: it ends after the time, or when the number is
// reached. A whole bench then takes about ten seconds on any pool.
const (
	benchWarmUp     = 100 * time.Millisecond // before each measurement
	benchTime       = 2 * time.Second        // for a figure of functions or of commands
	benchRoundTime  = time.Second            // for payloads each way, and for fan-outs
	maxBenchCalls   = 20_000
	maxBenchPayload = 3
	maxBenchFanouts = 200
)

// benchPayload is the name of the payload file in the work directory of its task.
const benchPayload = "payload"

// ErrBenching is returned by a bench while another one runs.
var ErrBenching error = &api.Error{Code: api.CodeTooMany, Status: http.StatusServiceUnavailable,
	Message: "another bench runs on this agent; wait for its end, because two at once would measure each other"}

// Bench measures the pool through this agent, as a Go program that submits to it would, and
// reports each figure as soon as it is measured. It ends early with the cause of ctx, the
// error of report, or the error of a failed task. Its tasks are not kept.
//
// Deprecated: use client.Client.Bench, see APIHandler.
func (a *Agent) Bench(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error {
	if err := r.Check(); err != nil {
		return err
	}
	if err := a.maySubmit(); err != nil {
		return err
	}

	if !a.benching.CompareAndSwap(false, true) {
		return ErrBenching
	}
	defer a.benching.Store(false)

	if len(r.Only) == 0 {
		r.Only = api.BenchGroups
	}
	r.Inflight = cmp.Or(r.Inflight, api.DefaultBenchInflight)
	r.Size = cmp.Or(r.Size, api.DefaultBenchSizeBytes)

	b := &bench{a: a, r: r, report: report, others: map[tasks.Kind]bool{}}
	groups := slices.DeleteFunc([]benchGroup{
		{api.BenchLatency, noop, b.latency},
		{api.BenchThroughput, noop, func(ctx context.Context) error { return b.throughput(ctx, "noop_throughput", noop) }},
		{api.BenchCommand, nothing, func(ctx context.Context) error { return b.throughput(ctx, "command_throughput", nothing) }},
		{api.BenchPayload, nothing, b.payload},
		{api.BenchFanout, noop, b.fanout},
	}, func(g benchGroup) bool { return !slices.Contains(r.Only, g.name) })

	for _, g := range groups { // otherwise the bench would fail only when it reaches a figure without a worker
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

// The tasks of the benches. Running a task does not change it.
var (
	noop    = &tasks.Task{Kind: tasks.Function, Name: function.Noop}
	nothing = &tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}
)

// benchGroup is a group of figures, and a task that its workers must run.
type benchGroup struct {
	name    string
	task    *tasks.Task
	measure func(context.Context) error
}

// bench is one call of Bench.
type bench struct {
	a      *Agent
	r      api.BenchRequest // complete
	report func(api.Figure) error
	// others has the kinds of tasks that workers on other nodes run. Latency and payloads are
	// measured on other nodes if possible, because a local task uses no network.
	others map[tasks.Kind]bool
}

// findWorkers returns an error if there is no worker for a task, and notes in others whether
// another node has one.
func (b *bench) findWorkers(ctx context.Context, t *tasks.Task) error {
	if _, found := b.others[t.Kind]; found {
		return nil
	}

	choices, err := b.a.DryRun(ctx, b.submission(t, b.all()))
	if errors.Is(err, tasks.ErrNoMatch) && len(b.others) > 0 {
		err = fmt.Errorf("%w; ask only for latency, throughput and fanout, which need no commands", err)
	}
	if err != nil {
		return err
	}

	b.others[t.Kind] = slices.ContainsFunc(choices, func(c master.Choice) bool { return c.Takes && c.Worker.ID != b.a.id.ID })
	return nil
}

// all is the target that matches every measured worker.
func (b *bench) all() tasks.Target {
	return tasks.Target{All: b.r.Where == "", Where: b.r.Where}
}

// one is the target for a single measured worker that runs a kind of task, on another node
// if there is one.
func (b *bench) one(k tasks.Kind) tasks.Target {
	t := tasks.Target{Where: b.r.Where, N: 1}
	if b.others[k] {
		t.Except = []string{b.a.id.ID}
	}
	return t
}

func (b *bench) submission(t *tasks.Task, target tasks.Target) tasks.Submission {
	s := tasks.Submission{Task: *t, Target: target, Options: tasks.DefaultOptions()}
	s.Options.WaitWorkers, s.Options.Ephemeral = benchWait, true
	return s
}

// sample returns the results of once, sorted. If n is 0, it ends after the maximum number of calls, or
// when the duration within has passed.
func sample(n, most int, within time.Duration, once func() (time.Duration, error)) (all []time.Duration, err error) {
	start := time.Now()
	for len(all) < cmp.Or(n, most) {
		timeIsUp := n <= 0 && len(all) > 0 && time.Since(start) >= within
		if timeIsUp {
			break
		}

		d, err := once()
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}

	slices.Sort(all)
	return all, nil
}

func (b *bench) figure(metric string, value float64, unit string, n int) error {
	return b.report(api.Figure{Metric: metric, Value: math.Round(value*1000) / 1000, Unit: unit, N: n})
}

// call measures a task on one worker, and drops the files that it returns. If outputBytes is above 0, the
// task must return one file of at least that size.
func (b *bench) call(ctx context.Context, t *tasks.Task, outputBytes int64) (time.Duration, error) {
	target := b.one(t.Kind)
	start := time.Now()
	res, err := b.a.Call(ctx, *t, target)
	took := time.Since(start)
	if err != nil {
		return 0, err
	}

	for _, o := range res.Outputs {
		b.a.contents.Blobs.Expire(o.Blob)
	}

	hasFile := len(res.Outputs) == 1 && res.Outputs[0].Len() >= outputBytes
	if res.Err() == nil && outputBytes > 0 && !hasFile {
		return 0, fmt.Errorf("%q did not return a file of %d bytes", t.Shell, outputBytes)
	}
	return took, res.Err()
}

// latency measures single tasks, one after the other.
func (b *bench) latency(ctx context.Context) error {
	call := func() (time.Duration, error) { return b.call(ctx, noop, 0) }
	if _, err := sample(0, maxBenchCalls, benchWarmUp, call); err != nil {
		return err
	}

	all, err := sample(b.r.N, maxBenchCalls, benchTime, call)
	if err != nil {
		return err
	}

	for _, p := range []int{50, 99} {
		us := float64(percentile(all, p)) / float64(time.Microsecond)
		if err := b.figure(fmt.Sprintf("noop_latency_p%d", p), us, "us", len(all)); err != nil {
			return err
		}
	}
	return nil
}

// percentile returns the p-th percentile, by the nearest rank.
func percentile(sorted []time.Duration, p int) time.Duration {
	return sorted[(len(sorted)*p+99)/100-1]
}

// throughput measures many concurrent tasks on all workers.
func (b *bench) throughput(ctx context.Context, metric string, t *tasks.Task) error {
	if _, _, err := b.pump(ctx, t, b.r.Inflight, benchWarmUp); err != nil {
		return err
	}

	n := b.r.N
	var within time.Duration
	if n == 0 {
		n = api.MaxBenchN
		within = benchTime
	}

	n, took, err := b.pump(ctx, t, n, within)
	if err != nil {
		return err
	}
	return b.figure(metric, float64(n)/took.Seconds(), "tasks/s", n)
}

// pump runs n tasks, as many at once as the request allows. It returns how many ended, and
// the time from the start to the last end. If within is above 0, it cancels the remaining tasks
// after that time; they do not count.
func (b *bench) pump(ctx context.Context, t *tasks.Task, n int, within time.Duration) (ended int, took time.Duration, err error) {
	batch, err := b.a.OpenBatch(b.all(), b.submission(t, b.all()).Options, b.r.Inflight)
	if err != nil {
		return 0, 0, err
	}

	start := time.Now()
	adding, cancel := context.WithCancel(ctx)
	added := make(chan error, 1)
	go func() {
		defer batch.Seal()
		var err error
		for i := 0; i < n && err == nil; i++ {
			_, err = batch.Add(adding, t)
		}
		added <- err
	}()

	over := false
	stop := sync.OnceValue(func() error {
		cancel()
		err := <-added
		batch.Cancel(tasks.StopKill)
		return err
	})
	defer stop()

	for res := range batch.Results(ctx) {
		if over {
			continue // until all tasks have stopped
		}

		err = res.Err()
		if err == nil {
			ended++
			took = time.Since(start)
		}

		over = err != nil || (within > 0 && took >= within)
		if over {
			stop()
		}
	}

	addErr := stop()
	if err == nil && !over {
		err = addErr
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return ended, took, err
}

// fanout measures a function on all workers at once, until the last one has answered.
func (b *bench) fanout(ctx context.Context) error {
	once := func() (time.Duration, error) {
		start := time.Now()
		run, err := b.a.Submit(ctx, b.submission(noop, b.all()))
		if err != nil {
			return 0, err
		}

		rs, err := run.Wait(ctx)
		took := time.Since(start)
		for i := range rs {
			err = errors.Join(err, rs[i].Err())
		}
		if err != nil {
			run.Cancel(tasks.StopKill)
		}
		return took, err
	}

	if _, err := sample(3, 0, 0, once); err != nil { // the first run opens links
		return err
	}

	all, err := sample(b.r.N, maxBenchFanouts, benchRoundTime, once)
	if err != nil {
		return err
	}
	return b.figure("fanout_p50", float64(percentile(all, 50))/float64(time.Millisecond), "ms", len(all))
}

// payload measures the transfer of large files to and from one worker.
func (b *bench) payload(ctx context.Context) error {
	measure := func(metric string, transfer func(context.Context) (time.Duration, error)) error {
		all, err := sample(0, maxBenchPayload, benchRoundTime, func() (time.Duration, error) { return transfer(ctx) })
		if err != nil {
			return err
		}
		return b.figure(metric, float64(b.r.Size)/1e6/percentile(all, 50).Seconds(), "MB/s", len(all))
	}

	if err := measure("payload_in", b.payloadIn); err != nil {
		return err
	}
	return measure("payload_out", b.payloadOut)
}

// payloadIn sends a file to a worker. The content is random, so that no worker has it in
// its cache, and it is in this node's store before the clock starts.
func (b *bench) payloadIn(ctx context.Context) (time.Duration, error) {
	var seed [32]byte
	crand.Read(seed[:]) // never fails
	hash, size, err := b.a.PutBlob(ctx, io.LimitReader(rand.NewChaCha8(seed), b.r.Size))
	if err != nil {
		return 0, err
	}
	defer b.a.contents.Blobs.Expire(hash)

	t := *nothing
	t.Inputs = []tasks.Input{{Name: benchPayload, Content: tasks.Content{Blob: hash, Size: size}}}
	return b.call(ctx, &t, 0)
}

// payloadOut measures a task that writes a file, and the transfer of the file. The file begins
// with a random line, so that this node does not have it in its store. The rest is zeros, which
// do not distort the figure because nothing on the way compresses them.
func (b *bench) payloadOut(ctx context.Context) (time.Duration, error) {
	t := tasks.Task{Kind: tasks.Command, Outputs: []string{benchPayload},
		Shell: fmt.Sprintf("{ echo %s; head -c %d /dev/zero; } >%s", crand.Text(), b.r.Size, benchPayload)}
	return b.call(ctx, &t, b.r.Size)
}
