package bench

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Unless BenchRequest.N is set, a measurement ends when it reaches its time limit or its maximum
// count. A whole benchmark then takes about ten seconds on any pool.
const (
	warmUp      = 100 * time.Millisecond // before each measurement of latency or throughput
	figureTime  = 2 * time.Second        // for each measurement of functions or commands
	roundTime   = time.Second            // for payloads each way, and for fan-outs
	maxCalls    = 20_000
	maxPayloads = 3
	maxFanouts  = 200
)

// payloadFile is the name of the payload file in the work directory of its task.
const payloadFile = "payload"

// sample repeats a measurement n times, and returns the durations in sorted order. If n is 0, the
// parameter most limits the number of measurements, and the parameter within limits their total
// time.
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

// call times t on one worker, and discards its output files. If outputBytes is positive, the task
// must return one file of at least that size.
func (b *bench) call(ctx context.Context, t *tasks.Task, outputBytes int64) (time.Duration, error) {
	target := b.one(t.Kind)
	start := time.Now()
	res, err := b.agent.Call(ctx, *t, target)
	took := time.Since(start)
	if err != nil {
		return 0, err
	}

	for _, o := range res.Outputs {
		b.agent.ExpireBlob(o.Blob)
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
	if _, err := sample(0, maxCalls, warmUp, call); err != nil {
		return err
	}

	all, err := sample(b.r.N, maxCalls, figureTime, call)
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
	if _, _, err := b.pump(ctx, t, b.r.Inflight, warmUp); err != nil {
		return err
	}

	n := b.r.N
	var within time.Duration
	if n == 0 {
		n = api.MaxBenchN
		within = figureTime
	}

	n, took, err := b.pump(ctx, t, n, within)
	if err != nil {
		return err
	}
	return b.figure(metric, float64(n)/took.Seconds(), "tasks/s", n)
}

// pump runs t n times, with as many tasks in flight as the request allows. It returns how many
// tasks finished, and the time until the last of them did. If within is positive, the tasks that
// remain after that time are canceled and not counted.
func (b *bench) pump(ctx context.Context, t *tasks.Task, n int, within time.Duration) (ended int, took time.Duration, err error) {
	batch, err := b.agent.OpenBatch(b.all(), b.submission(t, b.all()).Options, b.r.Inflight)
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
			continue // keep reading until all tasks have stopped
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
		run, err := b.agent.Submit(ctx, b.submission(noop, b.all()))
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

	if _, err := sample(3, 0, 0, once); err != nil { // warm up, since the first run opens connections
		return err
	}

	all, err := sample(b.r.N, maxFanouts, roundTime, once)
	if err != nil {
		return err
	}
	return b.figure("fanout_p50", float64(percentile(all, 50))/float64(time.Millisecond), "ms", len(all))
}

// payload measures the transfer of large files to and from one worker.
func (b *bench) payload(ctx context.Context) error {
	measure := func(metric string, transfer func(context.Context) (time.Duration, error)) error {
		all, err := sample(0, maxPayloads, roundTime, func() (time.Duration, error) { return transfer(ctx) })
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
	hash, size, err := b.agent.PutBlob(ctx, io.LimitReader(rand.NewChaCha8(seed), b.r.Size))
	if err != nil {
		return 0, err
	}
	defer b.agent.ExpireBlob(hash)

	t := *nothing
	t.Inputs = []tasks.Input{{Name: payloadFile, Content: tasks.Content{Blob: hash, Size: size}}}
	return b.call(ctx, &t, 0)
}

// payloadOut measures a task that writes a file, and the transfer of the file. The file begins
// with a random line, so that this node does not have it in its store. The rest is zeros. On a slow
// link, package squeeze compresses them, so the figure can exceed the speed of the link.
func (b *bench) payloadOut(ctx context.Context) (time.Duration, error) {
	t := tasks.Task{Kind: tasks.Command, Outputs: []string{payloadFile},
		Shell: fmt.Sprintf("{ echo %s; head -c %d /dev/zero; } >%s", crand.Text(), b.r.Size, payloadFile)}
	return b.call(ctx, &t, b.r.Size)
}
