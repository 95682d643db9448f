package master

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/idset"
)

// JobFollower returns the events of all tasks of a job, across its retry rounds. Events carry the
// ids and indexes that the tasks have in the whole job. It first merges the ended rounds in order
// of these indexes, and then follows each open round in turn.
//
// It skips tasks that have been retried. If a task is retried after its result was returned, it
// produces events again.
//
// A JobFollower must be closed, and only one goroutine may use it at a time.
type JobFollower struct {
	job      *Job
	options  FollowOptions
	attached int        // how many of Job.Parts it has started to follow
	current  *partGroup // a pointer, so that JobFollower stays comparable
	skipped  *skippedResults
	earlier  *earlierOutput
}

// partGroup is the set of parts that a JobFollower is currently merging. It only contains several
// parts if none of them can make Next wait.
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
	Muted    bool // skip output, see Follower.Mute
	Abridged bool // only the head and tail of earlier output, see Follower.Abridge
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

// partsToMerge returns how many of the job's leading parts can be merged, because all their events
// are available. The result is at least 1.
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
		} else if f.options.Past { // so that tasks don't wait for a client that only reads stored events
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

// Next waits for the job's next event, like Follower.Next. It returns io.EOF after the last one.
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

// readHead reads the next event of p into p.head, unless p already has one or has no more events.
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

// present rewrites e with the ids and index that its task has in the job. It returns false if the
// event should be skipped, because the task was retried.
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

// skippedResults remembers the successful tasks that a JobFollower skipped because a round was
// rerunning them.
type skippedResults struct{ ids idset.Set }

// replace handles a result r that the job doesn't present. If r makes a skipped success valid
// again, replace overwrites r with that success, as the job presents it, and returns true.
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

// earlierOutput prevents a retry that never ran from hiding a task's earlier output. The retry
// inherits that output, which is reported as attempt 0.
type earlierOutput struct {
	heirOf map[tasks.ID]tasks.ID // caches rounds.Job.HeirOfOutput, so that an output is passed on entirely or not at all
	heirs  idset.Set
	soFar  bool // the follower ends before a waiting retry can print
}

// passOn attributes an output event to the retry that inherits the task's output, if there is one.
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
