package master

import (
	"context"
	"iter"

	"github.com/scagent/scagent/tasks"
)

// delivery hands the results of a run to its clients. Master.mu guards it, but results is called without the lock.
type delivery interface {
	// taskEnded is called when clients may see the result of a task.
	taskEnded(*task)

	// results implements Run.Results. take returns the next ended tasks for a caller that has
	// already received i of them.
	results(context.Context, *Run) iter.Seq[tasks.Result]
	take(r *Run, i int) []*task

	// read returns the result of t for a follower. left is called when a follower is closed, with the
	// number of results that it hasn't read.
	read(f *Follower, t *task, result *tasks.Result) *tasks.Result
	left(f *Follower, unread int)

	// hasClient reports whether a client is going to take the next result.
	hasClient(*Run) bool

	// limitChanged is called when more tasks may be open than before.
	limitChanged()
}

// replay is the delivery for runs that aren't batches. Every client gets all results from memory.
type replay struct{}

func (replay) taskEnded(t *task)     { t.run.addEndedLocked(t) }
func (replay) left(*Follower, int)   {}
func (replay) hasClient(r *Run) bool { return len(r.followers) > 0 }
func (replay) limitChanged()         {}

func (replay) results(ctx context.Context, r *Run) iter.Seq[tasks.Result] { return r.takeResults(ctx) }

func (replay) take(r *Run, i int) []*task {
	ts := r.endedTasksLocked()
	return ts[min(i, len(ts)):]
}

func (replay) read(_ *Follower, _ *task, result *tasks.Result) *tasks.Result { return result }

// handover is the delivery for a batch with a client. The client takes each result once, which
// allows it to add another task.
type handover struct {
	consumer *Follower // the follower that takes the results; if nil, callers of Results do
	ended    []*task   // ended tasks that those callers haven't taken yet
	taken    int
	hasRoom  bell // wakes Add
}

func (h *handover) hasClient(*Run) bool { return true }
func (h *handover) limitChanged()       { h.hasRoom.ring() }

func (h *handover) taskEnded(t *task) {
	if h.consumer == nil && !t.run.Options.Rejoinable { // a rejoining client reads the journal instead
		h.ended = append(h.ended, t)
	}
}

func (h *handover) results(ctx context.Context, r *Run) iter.Seq[tasks.Result] {
	return r.takeResults(ctx)
}

func (h *handover) take(*Run, int) []*task {
	ts := h.ended
	h.ended = nil

	for _, t := range ts {
		h.noteTaken(t)
	}
	return ts
}

func (h *handover) read(f *Follower, t *task, result *tasks.Result) *tasks.Result {
	delete(f.cursors, t)
	if f != h.consumer {
		return result
	}

	h.noteTaken(t)
	if !t.run.durable {
		return result
	}
	return t.run.m.watchDelivery(result)
}

func (h *handover) noteTaken(t *task) {
	h.taken++
	h.hasRoom.ring()
	t.run.m.retention.Delivered(t.ID)
}

func (h *handover) left(f *Follower, unread int) {
	if f == h.consumer {
		h.consumer = nil
		h.taken += unread
		h.hasRoom.ring()
	}
}

// fromJournal is the delivery of a batch without a client. No result waits in memory: followers read the journal.
type fromJournal struct{}

func (fromJournal) taskEnded(*task)        {}
func (fromJournal) take(*Run, int) []*task { return nil }
func (fromJournal) left(*Follower, int)    {}
func (fromJournal) hasClient(*Run) bool    { return false }
func (fromJournal) limitChanged()          {}

func (fromJournal) read(f *Follower, t *task, result *tasks.Result) *tasks.Result {
	delete(f.cursors, t)
	return result
}

func (fromJournal) results(ctx context.Context, r *Run) iter.Seq[tasks.Result] {
	return func(yield func(tasks.Result) bool) {
		r.m.mu.Lock()
		f := r.followLocked(r.tasksLocked(), true, true)
		r.m.mu.Unlock()
		defer f.Close()
		f.Mute()

		for {
			e, err := f.Next(ctx)
			if err != nil || e.Type == EventResult && !yield(*e.Result) {
				return
			}
		}
	}
}
