package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/schedule"
)

// taskReuse is the state of a task with Options.Reuse. Master.mu guards it.
type taskReuse struct {
	ownKey        tasks.ID // without the files of earlier jobs
	takesJobFiles bool
	lacksFiles    bool // it cannot run, see digest.Placeholder

	key        tasks.ID // at the lookup
	isLookedUp bool
	found      *record.Reusable // its result; nil: it runs
}

// reuse returns nil for a task without the option.
func (t *task) reuse() *taskReuse {
	if t.extra == nil {
		return nil
	}
	return t.extra.reuse
}

func (t *task) describeReuse(what *tasks.Task) {
	if t.run.Options.Reuse {
		t.allocExtra().reuse = &taskReuse{
			ownKey:        reuse.KeyOf(what),
			takesJobFiles: len(what.JobInputs) > 0,
			lacksFiles:    reuse.LacksFiles(what),
		}
	}
}

// needsLookup reports whether t must look for an earlier result now.
func (t *task) needsLookup() bool {
	r := t.reuse()
	return r != nil && !r.isLookedUp && t.open == nil && t.run.phase != life.RunPending
}

// isReused reports whether t has taken an earlier result.
func (t *task) isReused() bool { return t.reuse() != nil && t.reuse().found != nil }

// lookups is the blocker of the tasks whose earlier results a goroutine reads. Master.mu guards it.
type lookups struct {
	queue   []*task // it may have tasks that have left
	running bool
}

func (l *lookups) add(t *task) {
	l.queue = append(l.queue, t)
	if m := t.run.m; !l.running && !m.closed {
		l.running = true
		m.wg.Go(func() {
			for l.next(m) {
			}
		})
	}
}

func (*lookups) remove(*task)             {}
func (*lookups) reason(*task) *tasks.Wait { return &tasks.Wait{Code: tasks.WaitTurn} }

func (l *lookups) has(t *task) bool { return t.phase == life.Blocked && t.blocker() == l }

// next looks up the first task, and reports whether there was one.
func (l *lookups) next(m *Master) (hadTask bool) {
	var last reusableRead
	m.stepwise(m.ctx, func() (*pause, error) { // no step fails
		if hadTask = len(l.queue) > 0 && !m.closed; !hadTask {
			*l = lookups{}
			return nil, nil
		}

		if t := l.queue[0]; l.has(t) {
			if read := t.lookUp(&last); read != nil {
				return read, nil
			}
		}

		l.queue = l.queue[1:]
		return nil, nil
	})
	return hadTask
}

// lookUp ends t or lets it run, unless a result must be read first.
func (t *task) lookUp(last *reusableRead) (read *pause) {
	r := t.reuse()
	r.key = t.wholeReuseKey()

	var kept *keptResult
	if t.run.Options.Round == nil || r.lacksFiles { // a retry asks for a run, as for lost temporary files
		kept, read = t.run.m.findReusableLocked(r.key, last)
	}

	if read == nil {
		r.isLookedUp = true
		t.continueAfterLookup(kept)
	}
	return read
}

func (t *task) continueAfterLookup(kept *keptResult) {
	switch {
	case kept != nil && t.canTake(kept):
		t.endWithReused(kept)
	case t.reuse().lacksFiles:
		const text = "its files were not sent, and the result to reuse is gone; run the same line again"
		t.end(tasks.StateFailed, &tasks.Outcome{Code: tasks.BadInput, Text: text})
	default:
		t.run.m.checkpoints.resumeByKey(t)
		t.start()
		t.run.advanceLocked()
	}
}

// canTake is false if t would mix versions of temporary files, or if its run cannot have the transcript.
func (t *task) canTake(kept *keptResult) bool {
	return t.checkVersions(t.attempt+1) == nil && (len(kept.rec.Segments) == 0 || t.run.transcribes())
}

// endWithReused ends t as if an attempt had just given this result.
func (t *task) endWithReused(kept *keptResult) {
	m := t.run.m
	t.reuse().found = kept.rec
	m.retention.Redeem(t.reuse().key)

	for _, f := range kept.rec.Blobs() {
		m.cfg.Contents.Hold(f.Content())
	}
	t.adoptTranscript(kept.rec.Segments)

	t.run.followers.wake(t) // so they see a new attempt, and read it from its beginning
	t.attempt++
	t.starts = max(t.starts, 1)
	t.showOutput(t.attempt, output.Of(kept.Result))

	o := kept.Outcome
	o.Reused = true
	o.Started = time.Now()
	o.Finished = o.Started
	o.User = 0
	o.System = 0
	o.Cost = nil
	t.end(tasks.StateDone, &o)
}

// selectionForReuseLocked admits a submission without a worker if it may need none.
func (ro *roster) selectionForReuseLocked(s *tasks.Submission) (_ selection, ok bool) {
	if !s.Options.Reuse || s.Options.Round != nil {
		return selection{}, false
	}

	rec := ro.m.retention.Reusable(reuse.KeyOf(&s.Task))
	switch {
	case !schedule.BindsTasks(s.Target):
		return selection{count: 1}, rec != nil || len(s.Task.JobInputs) > 0
	case rec == nil:
		return selection{}, false
	}
	return selection{count: 1, bound: []*schedule.Worker{&ro.restoredLocked(rec.WorkerID, rec.Worker).Worker}}, true
}
