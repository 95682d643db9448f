package master

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// taskReuse is the state of a task with Options.Reuse. Master.mu guards it.
type taskReuse struct {
	ownKey        tasks.ID // the key without the files from earlier jobs
	takesJobFiles bool
	lacksFiles    bool // its files weren't uploaded, so it can't run (see digest.Placeholder)

	// These are copied from the task, see describeReuse and package reuse.
	tags, claim    string
	hasResultFiles bool
	reason         reuse.Reason

	key        tasks.ID // the complete key at the time of the lookup
	isLookedUp bool
	found      *record.Reusable // the result that it reuses, or nil if it has to run
	listing    treeListing      // the output tree of its last attempt
}

// reuse returns the reuse state of t, or nil if t doesn't have Options.Reuse.
func (t *task) reuse() *taskReuse {
	if t.extra == nil {
		return nil
	}
	return t.extra.reuse
}

func (t *task) describeReuse(what *tasks.Task) {
	if t.run.Options.Reuse {
		t.allocExtra().reuse = &taskReuse{
			ownKey:         reuse.KeyOf(what),
			takesJobFiles:  len(what.JobInputs) > 0,
			lacksFiles:     reuse.LacksFiles(what),
			tags:           reuse.TagsOf(what),
			claim:          reuse.ClaimIn(what),
			hasResultFiles: reuse.HasResultFiles(what),
			reason:         reuse.ReasonOf(what),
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

// lookups blocks tasks while a goroutine looks up their earlier results. Master.mu guards it.
type lookups struct {
	queue   []*task // may include tasks that are no longer blocked here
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
	search := search{m: m}
	m.stepwise(m.ctx, func() (*pause, error) { // no step fails
		if hadTask = len(l.queue) > 0 && !m.closed; !hadTask {
			*l = lookups{}
			return nil, nil
		}

		if t := l.queue[0]; l.has(t) {
			if read := t.lookUp(&search); read != nil {
				return read, nil
			}
		}

		l.queue = l.queue[1:]
		return nil, nil
	})
	return hadTask
}

// lookUp ends t with an earlier result if there is one, and otherwise lets t run. If a result must
// first be read from disk, it returns a pause and must be called again.
//
// A retry only reuses a result for a task whose files were never uploaded, as in an interrupted
// map. Such a task fails if the result has disappeared since the command checked for it.
func (t *task) lookUp(s *search) (read *pause) {
	m, r := t.run.m, t.reuse()
	r.key = t.wholeReuseKey()

	var kept *keptResult
	var reason reuse.Reason
	switch {
	case t.run.Options.Renew: // remove it now, so that it isn't reused if the task fails
		m.retention.RemoveReusable(r.key)
		reason = reuse.Renewed
	case t.run.Options.Round != nil && !r.lacksFiles: // a retry wants the task to run, for example for lost temporary files
	case m.retention.Reusable(r.key) == nil && !m.retention.NewestKey(r.ownKey).IsZero():
		reason = reuse.Input
	default:
		kept, reason, read = s.stepLocked(r.key, r.tags)
	}
	r.reason = cmp.Or(reason, r.reason)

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
		const text = "the result to reuse is gone, and the task's files weren't uploaded; hint: run the same command again"
		t.end(tasks.StateFailed, &tasks.Outcome{Code: tasks.BadInput, Text: text})
	default:
		if !t.run.Options.Renew {
			t.run.m.checkpoints.resumeByKey(t)
		}
		t.start()
		t.run.advanceLocked()
	}
}

// noteWhyNotReused records in r why the task ran instead of reusing a result. Retries need no
// explanation.
func (t *task) noteWhyNotReused(r *tasks.Result) {
	if t.reuse() == nil || t.reuse().reason == "" || r.Reused || r.Started.IsZero() || t.run.Options.Round != nil {
		return
	}

	cause := r.Cause.OrZero()
	cause.NotReused = string(t.reuse().reason)
	r.Cause = &cause
}

// canTake reports whether t can reuse kept. It can't if files would be missing, if it would mix
// versions of temporary files, or if its run can't store the result's transcript.
func (t *task) canTake(kept *keptResult) bool {
	if len(kept.absent) > 0 && !t.claims(kept.absent) {
		return false
	}
	return t.checkVersions(t.attempt+1) == nil && (len(kept.rec.Segments) == 0 || t.run.transcribes())
}

func (t *task) claims(files []tasks.OutputFile) bool {
	isGone := func(f tasks.OutputFile) bool { return t.run.m.cfg.Contents.Gone(f.Content) }
	if t.reuse().hasResultFiles && slices.ContainsFunc(files, isGone) {
		return false
	}
	return t.reuse().claim == reuse.ClaimOf(files)
}

// holdReused holds the blobs that t takes from a result.
func (t *task) holdReused(kept *keptResult) {
	m := t.run.m
	if len(kept.absent) > 0 && !t.reuse().hasResultFiles {
		cause := kept.Cause.OrZero()
		cause.FilesAtSubmitter = true
		kept.Cause = &cause
		m.retention.NoteRemoval(t.run.id, tasks.RemovedForBytes)
	}

	eachFile(storedOutputs(kept.Result), m.cfg.Contents.Hold)
	for _, f := range kept.rec.Segments {
		m.cfg.Contents.Hold(f.Content())
	}
}

// endWithReused ends t as if an attempt had just given this result.
func (t *task) endWithReused(kept *keptResult) {
	m := t.run.m
	t.reuse().found = kept.rec
	m.retention.Redeem(t.reuse().key)

	if tags := t.reuse().tags; kept.rec.Tags == "" && tags != "" { // so that a changed tag is also noticed for results that were stored without tags
		kept.rec.Tags = tags
		m.write(journal.Record{Kind: record.KindReusable, ID: t.reuse().key, Value: record.Encode(kept.rec)})
	}

	t.holdReused(kept)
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

// selectionForReuseLocked accepts a submission for which no worker matches, if it may be able to
// reuse a result and so not need one.
func (ro *roster) selectionForReuseLocked(s *tasks.Submission) (_ selection, ok bool) {
	if !s.Options.Reuse || s.Options.Renew || s.Options.Round != nil {
		return selection{}, false
	}

	rec := ro.m.retention.Reusable(reuse.KeyOf(&s.Task))
	if willRun := reuse.ReasonOf(&s.Task) != "" && reuse.ClaimIn(&s.Task) == ""; willRun {
		rec = nil
	}

	switch {
	case !schedule.BindsTasks(s.Target):
		return selection{count: 1}, rec != nil || len(s.Task.JobInputs) > 0
	case rec == nil:
		return selection{}, false
	}
	return selection{count: 1, bound: []*schedule.Worker{&ro.restoredLocked(rec.WorkerID, rec.Worker).Worker}}, true
}
