package master

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/idset"
)

// JobFollower returns the events of the tasks of a job, with the ids and indexes that the tasks have in the job. It
// merges the rounds that have ended in the order of these indexes, and then follows each open round in turn. It leaves
// out tasks that were repeated. A task that is repeated after its result was returned has events once more. Only one
// goroutine at a time may use a JobFollower, which must be closed.
type JobFollower struct {
	job      *Job
	options  FollowOptions
	attached int        // the number of Job.Parts that it has begun to follow
	current  *partGroup // a pointer, because programs may compare JobFollowers
	skipped  *skippedResults
	earlier  *earlierOutput
}

// partGroup has the parts that a JobFollower follows together. It has several only if none of them can make Next wait.
type partGroup struct {
	parts []*partFollower
}

// partFollower follows one of Job.Parts.
type partFollower struct {
	*Follower
	head    Event // the next event, if hasHead is set
	hasHead bool
	drained bool // it has no further events
}

// FollowOptions say which events a JobFollower returns.
type FollowOptions struct {
	Past     bool // only the events so far; Next never waits
	Muted    bool // see Follower.Mute
	Abridged bool // see Follower.Abridge
}

// Follow attaches a follower to the job.
func (j *Job) Follow(o FollowOptions) (*JobFollower, error) {
	f := &JobFollower{job: j, options: o, skipped: &skippedResults{ids: idset.Set{}}}
	f.earlier = &earlierOutput{heirOf: map[tasks.ID]tasks.ID{}, heirs: idset.Set{}, soFar: o.Past}

	if err := f.attach(j.partsToMerge(o.Past)); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// partsToMerge returns how many of the first parts have all their events available, or 1 if none has.
func (j *Job) partsToMerge(past bool) int {
	if j.OneTask() || !j.Retried() {
		return 1
	}
	if past {
		return len(j.runs)
	}

	for i, r := range j.runs {
		if s := r.summarize(); s.Open() {
			return max(i, 1)
		}
	}
	return len(j.runs)
}

// attach begins to follow the next n parts.
func (f *JobFollower) attach(n int) error {
	f.current = &partGroup{}
	for _, id := range f.job.Parts()[f.attached:][:n] {
		next, err := f.job.First().m.Follow(id)
		if err != nil {
			return err
		}

		next.keepOrder()
		if f.options.Abridged {
			next.Abridge()
		}
		if f.options.Muted {
			next.Mute()
		} else if f.options.Past { // tasks do not wait for a client that reads stored events
			next.Close()
		}

		f.current.parts = append(f.current.parts, &partFollower{Follower: next})
		f.attached++
	}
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
		var first *partFollower
		for _, p := range f.current.parts {
			if err := f.readHead(ctx, p); err != nil {
				return Event{}, err
			}
			if p.hasHead && (first == nil || p.head.Index < first.head.Index) {
				first = p
			}
		}

		if first != nil {
			first.hasHead = false
			return first.head, nil
		}
		if err := f.advance(); err != nil {
			return Event{}, err
		}
	}
}

// readHead reads the next event of a part, unless the part has one or is drained.
func (f *JobFollower) readHead(ctx context.Context, p *partFollower) error {
	for !p.hasHead && !p.drained {
		e, err := p.Next(ctx)
		p.drained = err == io.EOF || f.options.Past && err == context.Canceled
		switch {
		case p.drained:
		case err != nil:
			return err
		default:
			p.hasHead = f.present(&e)
			p.head = e
		}
	}
	return nil
}

// advance goes on to the next part, which may have been added meanwhile. After the last it returns io.EOF.
func (f *JobFollower) advance() error {
	if !f.options.Past {
		if err := f.refresh(); err != nil {
			return err
		}
	}
	if f.attached >= len(f.job.Parts()) {
		return io.EOF
	}

	f.Close()
	return f.attach(1)
}

// refresh adds the rounds and tasks that the job has got since the Job was made.
func (f *JobFollower) refresh() error {
	j := f.job
	m := j.First().m
	m.mu.Lock()
	retried := m.retention.IsRetried(j.First().id)
	m.mu.Unlock()
	if !retried {
		return nil
	}

	whole, err := j.First().wholeJob()
	if err != nil {
		return err
	}
	whole.view = whole.view.At(j.view.ID())
	f.job = whole
	return nil
}

// present is Job.Present for an event.
func (f *JobFollower) present(e *Event) (newest bool) {
	if !f.job.Retried() || e.Task.IsZero() {
		return true
	}

	f.earlier.passOn(f.job, e)

	r := tasks.Result{ID: e.Task, Index: e.Index}
	if e.Result != nil {
		r = *e.Result
		e.Result = &r
	}
	if isNewest := f.job.Present(&r); !isNewest {
		if replaced := f.skipped.replace(f.job, &r); !replaced {
			return false
		}
	}

	e.Task = r.ID
	e.Retry = r.Retry
	e.Index = r.Index
	return true
}

// Close detaches the follower.
func (f *JobFollower) Close() {
	for _, p := range f.current.parts {
		p.Close()
	}
}

// skippedResults has the successful tasks that a JobFollower has left out, because a round was repeating them.
type skippedResults struct{ ids idset.Set }

// replace is called for a result that the job does not show. If a skipped result counts again, replace changes r to that
// one, as the job presents it.
func (s *skippedResults) replace(j *Job, r *tasks.Result) (replaced bool) {
	if r.State == tasks.StateDone {
		s.ids[r.ID] = true
		return false
	}

	id, _ := j.Newest(r.ID)
	if !r.State.Final() || !s.ids[id] {
		return false
	}
	earlier, err := j.First().m.Task(id)
	if err != nil { // the job was removed
		return false
	}

	delete(s.ids, id)
	*r = earlier
	return j.Present(r)
}

// earlierOutput keeps a retry that never ran from hiding output. The retry inherits it, as that of attempt 0.
type earlierOutput struct {
	heirOf map[tasks.ID]tasks.ID // see rounds.Job.HeirOfOutput; asked once, so that an output is whole or absent
	heirs  idset.Set
	soFar  bool // the follower ends before a waiting retry can print
}

// passOn gives an event with output to the heir of its task, if that has one.
func (o *earlierOutput) passOn(j *Job, e *Event) {
	if e.Type == EventOutput {
		heir, known := o.heirOf[e.Task]
		if !known {
			heir = j.view.HeirOfOutput(e.Task, o.soFar)
			o.heirOf[e.Task] = heir
		}
		if !heir.IsZero() {
			e.Task = heir
			o.heirs[heir] = true
		}
	}

	if o.heirs[e.Task] { // a client drops the output of a task when its attempt changes
		e.Attempt = 0
	}
	if e.Type == EventResult {
		delete(o.heirOf, e.Task)
		delete(o.heirs, e.Task)
	}
}
