package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// The rows K1 to K3 measure durable jobs that do nothing, from the first submission until the last result is on disk.

const (
	jobsPerRound = 20_000
	jobSlots     = 100
)

func init() {
	roles["jobs"] = func(in *json.Decoder, out *json.Encoder) error { return queueRole(in, out, openAgentQueue) }
}

func jobRows() []row {
	return []row{
		jobRow("K1", "from one goroutine", jobOrder{Goroutines: 1, Batch: 1}),
		jobRow("K2", "from 32 goroutines", jobOrder{Goroutines: 32, Batch: 1}),
		jobRow("K3", "in batches of 1,000", jobOrder{Goroutines: 1, Batch: 1000}),
	}
}

func jobRow(name, how string, o jobOrder) row {
	return row{name: name, what: "durable no-op jobs, submitted " + how, unit: "jobs/s", parties: []party{
		{"scagent", func(ctx context.Context) (float64, error) { return measureAgentQueue(ctx, o) }},
		{"river", func(ctx context.Context) (float64, error) { return measureRiver(ctx, o) }},
	}}
}

// jobOrder describes one round.
type jobOrder struct {
	Store      string // scagent's state directory, or the connection string of river's database
	Goroutines int    // that submit jobs
	Batch      int    // jobs in each submission
}

// jobQueue is a started queue with an empty store.
type jobQueue interface {
	// submit returns when n more jobs are on disk.
	submit(ctx context.Context, n int) error
	// completed returns how many jobs are recorded as successful.
	completed(ctx context.Context) (int, error)
	close() error
}

// measureQueue runs one round in a new process.
func measureQueue(ctx context.Context, role string, o jobOrder) (perSecond float64, err error) {
	c, err := launch(ctx, role)
	if err != nil {
		return 0, err
	}
	defer c.stop()

	err = c.ask(o, &perSecond)
	return perSecond, err
}

// queueRole answers one jobOrder with the number of jobs per second. The queue calls ran for each job that it runs.
func queueRole(in *json.Decoder, out *json.Encoder, open func(ctx context.Context, store string, ran func()) (jobQueue, error)) error {
	var o jobOrder
	if err := in.Decode(&o); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()

	var runs atomic.Int64
	allRan := make(chan struct{})
	q, err := open(ctx, o.Store, func() {
		if runs.Add(1) == jobsPerRound {
			close(allRan)
		}
	})
	if err != nil {
		return fmt.Errorf("open the queue: %w", err)
	}

	began := time.Now()
	err = submitJobs(ctx, q, o)
	if err == nil {
		err = awaitCompletion(ctx, q, allRan)
	}
	took := time.Since(began)

	if err := errors.Join(err, q.close()); err != nil {
		return err
	}
	return out.Encode(jobsPerRound / took.Seconds())
}

func submitJobs(ctx context.Context, q jobQueue, o jobOrder) error {
	var submitters errgroup.Group
	for range o.Goroutines {
		submitters.Go(func() error {
			for range jobsPerRound / o.Goroutines / o.Batch {
				if err := q.submit(ctx, o.Batch); err != nil {
					return fmt.Errorf("submit: %w", err)
				}
			}
			return nil
		})
	}
	return submitters.Wait()
}

// awaitCompletion polls only after the last job has run, so that polling doesn't slow the queue down.
func awaitCompletion(ctx context.Context, q jobQueue, allRan <-chan struct{}) error {
	select {
	case <-allRan:
	case <-ctx.Done():
	}

	for ; ; time.Sleep(2 * time.Millisecond) {
		n, err := q.completed(ctx)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("%d of %d jobs are complete: %w", n, jobsPerRound, err)
		}
		if n >= jobsPerRound {
			return nil
		}
	}
}

func measureAgentQueue(ctx context.Context, o jobOrder) (perSecond float64, err error) {
	if o.Store, err = os.MkdirTemp(tempDir, "state-"); err != nil {
		return 0, err
	}
	defer os.RemoveAll(o.Store)

	return measureQueue(ctx, "jobs", o)
}

// agentQueue is an embedded agent that runs its own jobs.
type agentQueue struct {
	agent *agent.Agent
	job   tasks.Func[struct{}, struct{}]
}

func openAgentQueue(ctx context.Context, stateDir string, ran func()) (jobQueue, error) {
	cfg := agent.EmbeddedConfig()
	cfg.StateDir = stateDir
	cfg.Cluster = "bench"
	cfg.Bind = "127.0.0.1:0"
	cfg.Multicast = false
	cfg.Slots = jobSlots

	a, err := agent.New(cfg)
	if err != nil {
		return nil, err
	}

	job := tasks.NewFunc("bench.job", func(context.Context, struct{}) (struct{}, error) {
		ran()
		return struct{}{}, nil
	})
	if err := a.Handle(job); err != nil {
		return nil, err
	}
	return &agentQueue{a, job}, a.Start(ctx)
}

func (q *agentQueue) submit(ctx context.Context, n int) error {
	if n == 1 {
		_, err := q.job.Enqueue(ctx, q.agent, struct{}{}, tasks.JobOptions{})
		return err
	}

	t, err := q.job.JobTask(struct{}{}, &tasks.JobOptions{})
	if err != nil {
		return err
	}
	_, err = q.agent.Jobs().SubmitBatch(ctx, agent.JobSpec{Task: t}, make([]agent.BatchItem, n))
	return err
}

func (q *agentQueue) completed(context.Context) (int, error) {
	return int(q.agent.Info().Counters["tasks_done"]), nil
}

func (q *agentQueue) close() error { return q.agent.Stop(context.Background()) }
