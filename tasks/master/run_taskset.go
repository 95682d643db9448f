package master

import (
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
)

// taskSet stores the tasks of a run. Master.mu guards it, but each and overview are called without
// the lock.
type taskSet interface {
	// inMemory returns the tasks in memory, in order of their index.
	inMemory(*Run) []*task

	// unloaded returns the number of open tasks that are only in the journal. refill loads more of
	// them if few are left in memory.
	unloaded() int
	refill()

	// spans returns the ids of all tasks in the order of their submission, or none if the set forgets its tasks.
	spans(*Run) []record.Span

	// limit returns how many tasks may be open at once.
	limit() int

	// entered is called with a task's repository when the task is loaded into memory. moved is
	// called when a task's state changes.
	entered(url, ref string)
	moved(t *task, was, is tasks.State)

	counts(*Run) Counts
	describe(*Run, *Summary)

	// each implements Run.Each. overview returns the tasks for Master.Overview: either all, or only
	// the running and unsuccessful ones.
	each(*Run) iter.Seq[tasks.Result]
	overview(r *Run, all bool) []tasks.Result

	// stop seals the run, cancels the tasks that are not in memory, and returns how many.
	stop() int

	// isStopped reports whether all tasks are to be stopped. They may not have ended yet.
	isStopped(*Run) bool
}

// fixedSet is the taskSet for runs that aren't batches. All their tasks are in Run.tasks.
type fixedSet struct{}

func (fixedSet) inMemory(r *Run) []*task               { return r.tasks }
func (fixedSet) unloaded() int                         { return 0 }
func (fixedSet) refill()                               {}
func (fixedSet) limit() int                            { return MaxBatchLimit }
func (fixedSet) entered(_, _ string)                   {}
func (fixedSet) moved(*task, tasks.State, tasks.State) {}
func (fixedSet) describe(r *Run, s *Summary)           { s.addTasksLocked(r) }
func (fixedSet) each(r *Run) iter.Seq[tasks.Result]    { return r.eachInMemory() }
func (fixedSet) stop() int                             { return 0 }

func (fixedSet) spans(r *Run) []record.Span {
	spans := make([]record.Span, len(r.tasks))
	for i, t := range r.tasks {
		spans[i] = record.Span{First: t.ID, Len: 1}
	}
	return spans
}

func (fixedSet) counts(r *Run) (c Counts) {
	for _, t := range r.tasks {
		*c.of(t.state())++
	}
	return c
}

func (fixedSet) overview(r *Run, all bool) []tasks.Result {
	r.m.mu.Lock()
	ts := r.tasks
	r.m.mu.Unlock()

	return r.m.overviewOf(ts, all)
}

func (fixedSet) isStopped(r *Run) bool {
	return !slices.ContainsFunc(r.tasks, func(t *task) bool { return t.Stop == 0 })
}

// growingSet is the taskSet of a batch in memory. It counts its tasks, and finds them in the lists of the Master.
type growingSet struct{ b *Batch }

func (growingSet) inMemory(r *Run) []*task              { return r.byIndexLocked(r.m.lists[:]) }
func (growingSet) unloaded() int                        { return 0 }
func (growingSet) refill()                              {}
func (growingSet) spans(*Run) []record.Span             { return nil }
func (g growingSet) limit() int                         { return g.b.limit }
func (g growingSet) entered(url, ref string)            { g.b.noteRepositoryLocked(url, ref) }
func (g growingSet) moved(t *task, was, is tasks.State) { g.b.progress.moved(t, was, is) }
func (g growingSet) counts(*Run) Counts                 { return g.b.counts }
func (growingSet) each(r *Run) iter.Seq[tasks.Result]   { return r.eachInMemory() }
func (growingSet) isStopped(r *Run) bool                { return r.hasEndedLocked() }

func (g growingSet) describe(_ *Run, s *Summary) {
	b := g.b
	s.Counts = b.counts
	s.Line = b.line
	s.StartedAt = b.firstStart.Time()
	s.FinishedAt = b.lastEnd.Time()
	s.Unsent = b.missingLocked()

	endsEarly := b.sealed && s.Unsent > 0
	s.Interrupted = b.interrupted || endsEarly || b.unsentLocked() > 0
	s.allRead = (b.allRead || endsEarly) && b.unsentLocked() == 0
}

func (growingSet) overview(r *Run, all bool) []tasks.Result {
	lists := r.m.lists[:]
	if !all {
		lists = lists[runningList:]
	}

	r.m.mu.Lock()
	ts := r.byIndexLocked(lists)
	r.m.mu.Unlock()

	return r.m.overviewOf(ts, all)
}

func (g growingSet) stop() int {
	g.b.interrupted = g.b.interrupted || !g.b.sealed
	g.b.sealLocked()
	return 0
}

// storedSet is the taskSet of a batch whose tasks are in blocks of the journal (batch_blocks.go).
type storedSet struct{ growingSet }

func (s storedSet) unloaded() int                    { return s.b.stored.waiting }
func (s storedSet) refill()                          { s.b.loadNextLocked() }
func (s storedSet) spans(*Run) []record.Span         { return retention.SpansOf(s.b.stored.item.Blocks) }
func (s storedSet) each(*Run) iter.Seq[tasks.Result] { return s.b.eachStored }
func (s storedSet) isStopped(r *Run) bool            { return r.hasEndedLocked() || s.b.stored.stopped }

func (s storedSet) overview(_ *Run, all bool) (rs []tasks.Result) {
	if !all {
		return s.b.notable()
	}

	for res := range s.b.eachStored {
		rs = append(rs, *archive.Trim(&res))
	}
	return rs
}

func (s storedSet) stop() int {
	b := s.b
	if b.phase == life.RunAccepting {
		b.discardLocked()
		return int(b.count)
	}

	b.interrupted = b.interrupted || !b.sealed
	if b.interrupted && b.resumes && b.phase.IsOpen() { // a restart must not wait for more tasks
		b.stored.isCancelled = true
		b.ledger.saveRun(b.Run)
	}
	b.sealLocked()
	return b.stopWaitingLocked()
}
