package master

import (
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// Clients see one attempt of a task at a time: its number, its worker and its output. The other open attempts are
// hidden. When one of them takes the place of the shown one, followers get its output from the beginning.

// maxHiddenOutput is how much output is buffered for followers from an attempt that clients don't
// currently see. Beyond that, the attempt has to wait.
const maxHiddenOutput = 16 << 20

// shownAttempt returns the attempt that clients see, or nil if that is no longer open.
func (t *task) shownAttempt() *attempt { return t.attemptNumbered(t.shown) }

// worker returns the worker that clients see for t. That is the worker of the shown attempt if
// there is one, and otherwise the assigned worker or nil.
func (t *task) worker() *worker {
	if a := t.shownAttempt(); a != nil {
		return a.worker()
	}
	return ownerOf(t.Worker)
}

// startedAt returns when the shown attempt started. If it hasn't, it returns the start time
// recorded in the task.
func (t *task) startedAt() schedule.Stamp {
	if a := t.shownAttempt(); a != nil && a.started {
		return a.seat.StartedAt
	}
	return t.StartedAt
}

// show makes a the attempt that clients see.
func (a *attempt) show() {
	t := a.t
	if t.shown == a.number {
		return
	}

	t.showOutput(a.number, a.output)
	if a.started {
		t.run.followers.wake(t)
	}
}

// showOutput switches clients to the attempt with the given number. o is that attempt's output so
// far, and may be nil.
func (t *task) showOutput(number uint32, o *output.Attempt) {
	if t.output != nil {
		t.run.followers.leaveOutput(t)
		t.run.followers.wake(t)
		if t.shownAttempt() != nil && len(t.run.followers) > 0 {
			t.output.Bookmark()
		}
	}

	t.shown = number
	t.output = o
}

// showBest makes the most promising open attempt the one that clients see, and updates the phase of
// t to match.
func (t *task) showBest() {
	a := t.open
	if a.next != nil {
		a = t.attemptNumbered(t.situation().Shown(t.shown))
	}

	isOther := a.number != t.shown
	a.show()

	phase := life.Sent
	if a.started {
		phase = life.Running
	}

	if phase != t.phase {
		t.move(destination{phase: phase})
	} else if isOther && a.started {
		t.notify()
	}
}

// allocOutput returns the output of a, and allocates it if it is nil.
func (a *attempt) allocOutput() *output.Attempt {
	if a.output == nil {
		a.output = &output.Attempt{N: a.number}
		a.beginTranscript()
	}
	if a.number == a.t.shown {
		a.t.output = a.output
	}
	return a.output
}

// addOutput stores output of a, and passes it to the followers if a is shown.
func (a *attempt) addOutput(s wire.Stream, b []byte) {
	t := a.t
	a.allocOutput().Add(s, b, len(t.run.followers) > 0)
	a.storeSegments()
	if a.number == t.shown {
		t.run.followers.wake(t)
	}
	a.updateWindow()
}

// updateWindows lets the attempts of t send more output. It is called when followers have read
// output, or no longer want any.
func (t *task) updateWindows() {
	if t.output != nil {
		t.output.MarkRead(t.run.followers.read(t))
	}
	for a := range t.attempts {
		a.updateWindow()
	}
}

// updateWindow implements flow control for the output of a. It credits the worker with the bytes
// that the master has consumed, so that the worker can send that many more.
func (a *attempt) updateWindow() {
	o := a.output
	if o == nil {
		return
	}

	least := uint64(wire.Window / 4)
	if a.t.run.resumes {
		// Credit rarely, because the worker keeps uncredited output and can resend it to a
		// restarted master.
		least = resumingCredit
	}

	taken := a.takeOutput()
	l := a.worker().link
	if l == nil {
		return
	}

	a.growWindow(l, taken)
	if taken-o.Credited >= least {
		l.SendWindow(a.key(), uint32(taken-o.Credited))
		o.Credited = taken
	}
}

// takeOutput drops the output of a that no follower needs. It returns the offset up to which the output no longer
// counts against the window of the worker.
func (a *attempt) takeOutput() uint64 {
	t, o := a.t, a.output
	switch {
	case a.outrunsDisk():
		return o.Credited
	case a.number == t.shown:
		o.MarkRead(t.run.followers.read(t))
	case t.run.followers.wantOutput(t):
		return max(o.Credited, min(o.Received, o.Read+maxHiddenOutput))
	default:
		o.MarkRead(o.Received)
	}
	return max(o.Credited, o.Read)
}
