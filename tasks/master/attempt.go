package master

import (
	"context"
	"iter"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// attempt is one execution of a task on a worker. It is open from the time it is offered until its
// result and files have been handled, the worker's agent is known to have ended, or the master gives
// up on it (attempt_outcome.go, attempt_loss.go, worker_giveup.go). Master.mu guards it.
type attempt struct {
	t      *task
	seat   *schedule.Task  // the scheduler's entry for it: t.Task, or a detached copy of t.Task
	next   *attempt        // the next older open attempt of t
	output *output.Attempt // nil until it writes something
	extra  *attemptExtra   // nil until one of its fields is needed
	sentAt schedule.Stamp  // when it was sent; 0 unless the run survives a restart

	number   uint32
	started  bool // its worker has reported the start
	prepared bool // its setup or image is ready on the worker
	restored bool // it was sent before the master restarted
	leased   bool // it was offered with a long lease (attempt_lease.go)
	unheard  bool // its worker went silent, and hasn't reported the attempt since
}

// attemptExtra has the fields that few attempts need.
type attemptExtra struct {
	preparation *preparation   // nil unless the worker is preparing the attempt
	failure     *tasks.Outcome // set if it failed, but stays open until the task's other attempts end
	transcript  *transcript    // nil before the first output, or if the run keeps no transcripts
	restarting  bool           // it stopped its worker's agent, see awaitRestart
	limits      attemptLimits

	windowGrowth uint64 // its share of Master.windowGrowth

	stopFetch    context.CancelFunc // cancels the download of its files; nil if none is in progress
	fetchesSaved bool               // it was cancelled or timed out, so the files are its saved state
	stalled      bool               // the download was interrupted, and is waiting for the worker
	forgotten    bool               // its worker no longer knows the attempt
	agentEnded   bool               // its worker's agent has restarted, and then reported the attempt
	ran          time.Duration      // its running time, set when the download starts
}

// allocExtra returns a.extra, and allocates it if it is nil.
func (a *attempt) allocExtra() *attemptExtra {
	if a.extra == nil {
		a.extra = &attemptExtra{}
	}
	return a.extra
}

func (a *attempt) key() wire.Key   { return wire.Key{Task: a.t.ID, N: a.number} }
func (a *attempt) worker() *worker { return ownerOf(a.seat.Worker) }

// advance moves a to its next step.
func (a *attempt) advance(to schedule.Step) { a.t.run.m.sched.Advance(a.seat, to) }

// free releases the resources that a occupies on its worker and under its shared limits. It is
// called when the result of a arrives.
func (a *attempt) free() {
	a.t.run.m.sched.Free(a.seat)
	a.stopCounting()
}

// hasRun reports whether the result of a has arrived.
func (a *attempt) hasRun() bool { return a.seat.Step == schedule.Ending }

// fetches reports whether the output files of a are being downloaded.
func (a *attempt) fetches() bool { return a.extra != nil && a.extra.stopFetch != nil }

// hasFailed reports whether a has failed, and is only kept open until the task's other attempts
// end.
func (a *attempt) hasFailed() bool { return a.extra != nil && a.extra.failure != nil }

// hasRivals reports whether the task has other open attempts.
func (a *attempt) hasRivals() bool { return a.t.open != a || a.next != nil }

// isOpen reports whether a has not been closed.
func (a *attempt) isOpen() bool { return a.t.attemptNumbered(a.number) == a }

// addHistory adds an event of a to the history.
func (a *attempt) addHistory(what history.Name) {
	a.t.run.m.cfg.History.Add(history.Event{Name: what, Task: a.t.ID, N: a.number, Worker: a.seat.Worker.ID})
}

// attempts yields the open attempts of t, the newest first. The loop may close the current one.
func (t *task) attempts(yield func(*attempt) bool) {
	for a := t.open; a != nil; {
		next := a.next
		if !yield(a) {
			return
		}
		a = next
	}
}

// attemptNumbered returns the open attempt of t with the given number, or nil.
func (t *task) attemptNumbered(number uint32) *attempt {
	for a := range t.attempts {
		if a.number == number {
			return a
		}
	}
	return nil
}

// attemptIn returns the open attempt that occupies seat, or nil if none has been sent yet.
func attemptIn(seat *schedule.Task) *attempt {
	for a := range taskOf(seat).attempts {
		if a.seat == seat {
			return a
		}
	}
	return nil
}

// attempts returns the open attempts on w, in the order of their assignment. The loop may close any of them.
func (w *worker) attempts() iter.Seq[*attempt] {
	var all []*attempt
	for seat := range w.Tasks() {
		if a := attemptIn(seat); a != nil {
			all = append(all, a)
		}
	}

	return func(yield func(*attempt) bool) {
		for _, a := range all {
			if a.isOpen() && !yield(a) {
				return
			}
		}
	}
}

// unsent returns the tasks that are assigned to w, and wait for its link or for the journal.
func (w *worker) unsent() (ts []*task) {
	for seat := range w.Tasks() {
		if seat.Step <= schedule.Recording {
			ts = append(ts, taskOf(seat))
		}
	}
	return ts
}

// openAttempt creates the newest open attempt of t. The scheduler must already have assigned t to a
// worker.
func (t *task) openAttempt(number uint32) *attempt {
	t.open = &attempt{t: t, seat: &t.Task, next: t.open, number: number}
	t.open.inheritHold()
	if !t.open.hasRivals() {
		t.move(destination{phase: life.Sent})
	}
	return t.open
}

// close removes a from its task and its worker. Only retire may call it, except when the whole task
// is ending.
func (a *attempt) close() {
	t := a.t
	for link := &t.open; *link != nil; link = &(*link).next {
		if *link == a {
			*link = a.next
			break
		}
	}

	if a.extra != nil {
		a.release()
	}
	t.run.m.sched.Release(a.seat)
}

// release frees the resources of a, and cancels its preparation and its download. If a failure was
// kept, it acknowledges that result.
func (a *attempt) release() {
	m := a.t.run.m
	a.dropPreparation()
	a.releaseWindow()
	a.releaseHold()
	if x := a.transcript(); x != nil && !x.isKept {
		m.dropTranscriptLocked(x)
	}
	if a.fetches() {
		a.extra.stopFetch()
	}

	if failure := a.extra.failure; failure != nil {
		a.extra.failure = nil
		eachFile(failure.Outputs, m.cfg.Contents.Release)
		a.acknowledgeLater()
	}
}

// acknowledgeLater acknowledges the result of a from a timer, so that the ack follows the journal
// records that the caller is about to write.
func (a *attempt) acknowledgeLater() {
	t, w, key := a.t, a.worker(), a.key()
	t.run.m.after(0, func() {
		if w.link != nil { // otherwise the worker sends the result again
			t.run.attempts.ack(t, w.link, key, wire.MaxFrameBytes)
		}
	})
}
