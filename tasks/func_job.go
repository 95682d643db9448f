package tasks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Queue is what Func.Enqueue and Job need to store jobs and read their results. Pass an
// *agent.Agent, which implements it.
type Queue interface {
	// Enqueue stores t as a job. If a job with the same key exists, it returns that job's ID and
	// sets duplicate.
	Enqueue(ctx context.Context, t Task, o JobOptions) (id ID, duplicate bool, err error)
	// Await waits for a job to end, and returns its result.
	Await(ctx context.Context, id ID) (Result, error)
	// Peek returns a job's result, or only its state if it hasn't ended.
	Peek(ctx context.Context, id ID) (Result, error)
}

// JobOptions control a job of Func.Enqueue or agent.Every. Zero fields select the defaults.
type JobOptions struct {
	// CallOptions override the options set with Func.With, where they aren't zero. For a job,
	// WaitWorkers defaults to DetachedWait (7 days).
	CallOptions
	// Target restricts the workers, one of which runs the job. Target.On must contain plain names,
	// not IDs or patterns. Default: any worker.
	Target Target
	// At is the earliest time at which the job starts. If it is zero or in the past, the job starts
	// at once.
	At time.Time
	// Key makes the job unique. If a job with this key is waiting, running, or has succeeded and is
	// still stored, Enqueue returns that job with Duplicate set. All functions share one set of
	// keys, so start each key with the function's name. Default: none.
	Key string
	// Limits restrict concurrency or rate across all jobs that use the same limit names. The job
	// starts when all of its limits allow it. Default: none.
	Limits []Limit
	// Metadata is sent with the job, in addition to the context's metadata (see WithMetadata).
	Metadata map[string]string
}

// Job is a stored call of a function, which isn't cancelled when its caller stops. Get one from
// Func.Enqueue or Func.Job.
type Job[Out any] struct {
	// ID identifies the job. Pass it to Func.Job, or to commands such as `scagent status` and
	// `scagent cancel`.
	ID ID
	// Duplicate is true if Enqueue created no job, and returned an earlier one with the same
	// JobOptions.Key instead.
	Duplicate bool

	queue  Queue
	result func(*Result) (Out, error)
}

// Enqueue stores a call of the function as a job, and returns once the job is on disk. q is usually
// an *agent.Agent. The job is stored by the pool's keepers if there are any, and otherwise in the
// agent's state directory.
//
// The job is accepted even if no worker can run it yet. If its worker is lost, it runs again, for
// up to three attempts in total, unless AtMostOnce is set.
//
// The argument and the result are encoded with encoding/json, so that the command line and later
// versions of the program can read them. Each may be up to MaxLargeValueBytes.
//
// The error wraps ErrBadTask if in can't be encoded, ErrBadTarget if o.Target is invalid, and
// ErrBadOptions if another option is invalid or o.Key belongs to a job of a different function.
func (f Func[In, Out]) Enqueue(ctx context.Context, q Queue, in In, o JobOptions) (Job[Out], error) {
	job := f.Job(q, ID{})
	t, err := f.JobTask(in, &o)
	if err != nil {
		return job, err
	}
	if err := checkAgent(q); err != nil {
		return job, err
	}

	job.ID, job.Duplicate, err = q.Enqueue(ctx, t, o)
	return job, err
}

// JobTask is for scagent's own use. It returns the task that Enqueue would store, with the argument
// as JSON, and merges the options from Func.With into o.
func (f Func[In, Out]) JobTask(in In, o *JobOptions) (Task, error) {
	f = f.With(o.CallOptions)
	o.CallOptions = *f.options

	b, err := json.Marshal(in)
	if err != nil {
		return Task{}, fmt.Errorf("%w: arguments of %s: %w", ErrBadTask, f.name, err)
	}
	return Task{
		Kind:  Function,
		Name:  f.name,
		Args:  []json.RawMessage{b},
		Added: Added{Ship: f.options.platform()},
	}, nil
}

// Job returns the Job with the given ID, so that a program can wait for it later, even after a
// restart. It doesn't check the ID; Job.Wait and Job.Status report an unknown one.
func (f Func[In, Out]) Job(q Queue, id ID) Job[Out] {
	return Job[Out]{ID: id, queue: q, result: f.Result}
}

// Wait waits for the job to end, and returns the function's result. If the job didn't succeed, the
// error is a *RunError, as with Func.Call. The error wraps ErrUnknown if the job is no longer
// stored. If ctx ends first, the job continues.
func (j Job[Out]) Wait(ctx context.Context) (out Out, err error) {
	r, err := j.queue.Await(ctx, j.ID)
	if err != nil {
		return out, err
	}
	return j.result(&r)
}

// Status returns the job's current state without waiting. If the job has ended, out and err are
// what Wait would return, so err is a *RunError if the job didn't succeed.
//
// If the job is unknown or can't be reached, state is empty and err wraps ErrNoStatus together
// with the cause, such as ErrUnknown.
func (j Job[Out]) Status(ctx context.Context) (out Out, state State, err error) {
	r, err := j.queue.Peek(ctx, j.ID)
	switch {
	case err != nil && r.State == "":
		err = fmt.Errorf("%w: %w", ErrNoStatus, err)
	case err == nil && r.State.Final():
		out, err = j.result(&r)
	}
	return out, r.State, err
}

// argumentReader is a Queue that can read arguments back. It is separate so that a Queue without
// the method stays valid.
type argumentReader interface {
	JobArgument(ctx context.Context, id ID, function string) (value []byte, enc Encoding, err error)
}

// Argument returns the argument with which the job id calls the function, wherever the job is
// stored. q must be an *agent.Agent.
//
// Arguments may be private, so only the program that enqueued the job can read them, in any of its
// copies and replicas (see agent.Config.Program). Commands and the HTTP API never show them. An
// argument of MaxValueBytes or more is deleted when its job succeeds.
//
// The error wraps ErrUnknown if the job is no longer stored. Argument also fails if the job calls
// another function, or if its argument doesn't fit the type In.
func (f Func[In, Out]) Argument(ctx context.Context, q Queue, id ID) (in In, err error) {
	if err := checkAgent(q); err != nil {
		return in, err
	}
	reader, canRead := q.(argumentReader)
	if !canRead {
		return in, fmt.Errorf("argument of %s: %w by %T", f.name, errors.ErrUnsupported, q)
	}

	value, enc, err := reader.JobArgument(ctx, id, f.name)
	if err != nil {
		return in, err
	}
	if err := decodeArgs(value, enc, &in); err != nil {
		return in, fmt.Errorf("argument of %s: %w", f.name, err)
	}
	return in, nil
}
