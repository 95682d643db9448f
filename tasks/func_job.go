package tasks

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Queue keeps jobs; *agent.Agent is one.
type Queue interface {
	Enqueue(ctx context.Context, t Task, o JobOptions) (id ID, duplicate bool, err error)
	Await(ctx context.Context, id ID) (Result, error)
	Peek(ctx context.Context, id ID) (Result, error)
}

// JobOptions control a job. Zero fields have their defaults.
type JobOptions struct {
	// CallOptions are added to those of Func.With. The default of WaitWorkers is DetachedWait.
	CallOptions
	// Target allows workers, of which one runs the job. Its On has names, and no ids or patterns. Default: all.
	Target Target
	// At is the time before which the job does not start. With a time in the past, and by default, it starts at once.
	At time.Time
	// Key makes the job unique, see Options.Key. Default: none.
	Key string
	// Limits are shared with all other jobs that use the same names. The job starts when all of them have room. Default: none.
	Limits []Limit
	// Metadata is added to that of the context, see WithMetadata.
	Metadata map[string]string
}

// Job is a call of a function that does not depend on its caller.
type Job[Out any] struct {
	ID ID // for Func.Job, and for commands such as scagent status and cancel
	// Duplicate says that Enqueue has added nothing: this is an earlier job with the same key.
	Duplicate bool

	queue  Queue
	result func(*Result) (Out, error)
}

// Enqueue hands a call over, and returns when it is on disk: with the keepers if the pool has any, else in the state
// directory of the agent. It is accepted also while no worker can run it. If its worker is lost, it runs again,
// for up to three attempts in total, unless AtMostOnce is set.
//
// The argument and the result are encoded as encoding/json does, so that the command line and later versions of the
// program can read them. Each may take MaxLargeValueBytes.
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

// JobTask returns the task of a job, and adds the options of the function to o.
func (f Func[In, Out]) JobTask(in In, o *JobOptions) (Task, error) {
	f = f.With(o.CallOptions)
	o.CallOptions = *f.options

	b, err := json.Marshal(in)
	if err != nil {
		return Task{}, fmt.Errorf("%w: arguments of %s: %w", ErrBadTask, f.name, err)
	}
	return Task{
		Kind: Function,
		Name: f.name,
		Args: []json.RawMessage{b},
		Ship: f.options.platform(),
	}, nil
}

// Job returns a job of this function by its ID, for example after a restart.
func (f Func[In, Out]) Job(q Queue, id ID) Job[Out] {
	return Job[Out]{ID: id, queue: q, result: f.Result}
}

// Wait returns the result of the job when that has ended, with errors as Func.Call. If ctx ends first, the job goes on.
// The error wraps ErrUnknown if the job is no longer kept.
func (j Job[Out]) Wait(ctx context.Context) (out Out, err error) {
	r, err := j.queue.Await(ctx, j.ID)
	if err != nil {
		return out, err
	}
	return j.result(&r)
}

// Status returns the state of the job without waiting for its end. If the state is final, out and err are those of Wait.
// Otherwise err is nil, unless the job is unknown or cannot be reached; the state is then empty.
func (j Job[Out]) Status(ctx context.Context) (out Out, state State, err error) {
	r, err := j.queue.Peek(ctx, j.ID)
	if r.State.Final() {
		out, err = j.result(&r)
	}
	return out, r.State, err
}

// OneWorker returns the target of any one of the workers that t allows, also if they are not in the pool yet.
func (t Target) OneWorker() (Target, error) {
	if err := t.Validate(); err != nil {
		return t, err
	}
	if slices.ContainsFunc(t.On, IsNamePattern) || t.Force {
		return t, fmt.Errorf("%w: a job can't use name patterns or Force; hint: use Where", ErrBadTarget)
	}

	if len(t.On) > 0 {
		names, _ := json.Marshal(t.On) // cannot fail for strings
		t.Where = "name in " + string(names)
	}
	return Target{
		Where:   t.Where,
		N:       1,
		Prefer:  t.Prefer,
		Except:  t.Except,
		Trusted: t.Trusted,
	}, nil
}
