package master

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
)

// JobFollower returns the events of the tasks of a job, round after round, with the ids and indexes that the tasks have
// in the job. It leaves out tasks that were repeated. A task that is repeated after its result was returned has events
// once more. Only one goroutine at a time may use a JobFollower, which must be closed.
type JobFollower struct {
	job     *Job
	options FollowOptions
	part    int       // the index in Job.Parts of the part that it follows
	current *Follower // of that part
}

// FollowOptions say which events a JobFollower returns.
type FollowOptions struct {
	Past  bool // only the events so far; Next never waits
	Muted bool // see Follower.Mute
}

// Follow attaches a follower to the job.
func (j *Job) Follow(o FollowOptions) (*JobFollower, error) {
	f := &JobFollower{job: j, options: o}
	if err := f.attach(); err != nil {
		return nil, err
	}
	return f, nil
}

// attach begins to follow the current part.
func (f *JobFollower) attach() error {
	next, err := f.job.m.Follow(f.job.Parts()[f.part])
	if err != nil {
		return err
	}

	if f.options.Muted {
		next.Mute()
	} else if f.options.Past { // tasks do not wait for a client that reads stored events
		next.Close()
	}
	f.current = next
	return nil
}

// ended is a context that has ended. With it, Follower.Next returns only events that are available.
var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// Next is Follower.Next for the job.
func (f *JobFollower) Next(ctx context.Context) (Event, error) {
	if f.options.Past {
		ctx = ended
	}

	for {
		e, err := f.current.Next(ctx)
		partEnded := err == io.EOF || f.options.Past && err == context.Canceled
		switch {
		case partEnded:
			if err := f.advance(); err != nil {
				return Event{}, err
			}
		case err != nil:
			return Event{}, err
		case f.present(&e):
			return e, nil
		}
	}
}

// advance goes on to the next part, which may have been added meanwhile. After the last it returns io.EOF.
func (f *JobFollower) advance() error {
	if !f.options.Past {
		if err := f.refresh(); err != nil {
			return err
		}
	}
	if f.part+1 >= len(f.job.Parts()) {
		return io.EOF
	}

	f.current.Close()
	f.part++
	return f.attach()
}

// refresh adds the rounds and tasks that the job has got since the Job was made.
func (f *JobFollower) refresh() error {
	j := f.job
	j.m.mu.Lock()
	retried := j.m.retried[j.First().id] != nil
	j.m.mu.Unlock()
	if !retried {
		return nil
	}

	whole, err := j.First().wholeJob()
	if err != nil {
		return err
	}
	whole.id = j.id
	whole.only = j.only
	f.job = whole
	return nil
}

// present is Job.Present for an event.
func (f *JobFollower) present(e *Event) (newest bool) {
	if !f.job.Retried() || e.Task.IsZero() {
		return true
	}

	r := tasks.Result{ID: e.Task, Index: e.Index}
	if e.Result != nil {
		r = *e.Result
		e.Result = &r
	}
	if !f.job.Present(&r) {
		return false
	}

	e.Task = r.ID
	e.Retry = r.Retry
	e.Index = r.Index
	return true
}

// Close detaches the follower.
func (f *JobFollower) Close() { f.current.Close() }
