package cmdutil

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ErrInterrupted is the cause of a context that a signal has cancelled.
var ErrInterrupted = errors.New("interrupted")

// These timeouts limit how long a command waits for the agent to answer a request to cancel or kill
// a job.
const (
	CancelTimeout = 10 * time.Second
	killTimeout   = 2 * time.Second
)

// Signals other than Ctrl-C usually come from a program, which won't send a second one. These
// timeouts make sure that the command ends after a single signal.
const (
	// termAnswer is how long to wait for the agent to answer a request.
	termAnswer = 5 * time.Second
	// termTimeout is how long to wait for the tasks to end, in addition to their -grace.
	termTimeout = 20 * time.Second
	// lastTimeout is how long the command itself may take to return before the process exits. The
	// command can be blocked writing to a stalled reader.
	lastTimeout = 5 * time.Second
)

// Interrupter turns signals into requests to cancel a run, which the command line calls a job. The
// first signal asks the agent to stop the tasks, and the command waits for their results. The
// second signal ends the command, and also kills the tasks if it is Ctrl-C.
//
// Before the submission has begun, the first signal ends the command. While the submission is in
// progress, the first Ctrl-C does not abort it, because the run could then continue unnoticed.
// Another signal, such as SIGTERM, aborts it if the agent does not answer within termAnswer.
type Interrupter struct {
	shownID atomic.Pointer[tasks.ID] // the job's ID in messages, if ShowAs has set one
	isEmpty atomic.Bool              // the run has no tasks yet

	env   *Env
	abort context.CancelCauseFunc // cancels the context that the command works with
	wg    sync.WaitGroup          // tracks the requests to cancel
	over  context.Context         // done when the command has ended

	// mu guards the fields below; it is not held over I/O.
	mu       sync.Mutex
	client   *client.Client // nil until the submission begins
	run      tasks.ID       // zero until the agent accepts the submission
	first    os.Signal
	detached bool          // the run no longer belongs to this command
	count    int           // the number of signals received
	grace    time.Duration // the value of -grace
}

// Interruptibly calls f with an interrupter. If f returns an error after a signal, the exit
// status is ExitCancelled.
func Interruptibly(e *Env, f func(ctx context.Context, stop *Interrupter) (int, error)) (int, error) {
	ctx, abort := context.WithCancelCause(context.Background())
	defer abort(nil)
	over, end := context.WithCancel(context.Background())
	defer end()

	i := &Interrupter{env: e, abort: abort, over: over}
	defer i.wg.Wait()
	stopListening := e.onSignal(i.signal)
	defer stopListening()

	status, err := f(ctx, i)
	if err != nil && i.Signalled() {
		return ExitCancelled, nil
	}
	return status, err
}

// Submitting records that the submission is about to begin, through c. It returns false if a signal
// has already been received, in which case the caller must not submit. Passing nil undoes an
// earlier call, so that a signal no longer tries to stop a run.
func (i *Interrupter) Submitting(c *client.Client) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.client = c
	return i.count == 0
}

// AllowGrace extends the time for which the command waits for its tasks after a signal by their
// -grace period.
func (i *Interrupter) AllowGrace(grace time.Duration) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.grace = grace
}

// endWithin returns how long tasks may take to end after a signal other than ^C.
func (i *Interrupter) endWithin() time.Duration {
	i.mu.Lock()
	defer i.mu.Unlock()
	return termTimeout + i.grace
}

// Submitted records the accepted run, so that a signal can stop it. If a signal has already been
// received, it stops the run at once.
func (i *Interrupter) Submitted(run tasks.ID) {
	i.mu.Lock()
	i.run = run
	earlier := i.count > 0 // any later signal stops the run by itself
	i.mu.Unlock()

	if earlier {
		i.requestStop()
	}
}

// ShowAs sets the ID that messages use for the job, if it differs from the ID of the run.
func (i *Interrupter) ShowAs(id tasks.ID) { i.shownID.Store(&id) }

// shown returns the ID that messages use for a run.
func (i *Interrupter) shown(run tasks.ID) string { return cmp.Or(i.shownID.Load(), &run).Short() }

// SetEmpty records whether the run has no tasks yet. A signal stops an empty run without a message.
func (i *Interrupter) SetEmpty(isEmpty bool) { i.isEmpty.Store(isEmpty) }

// Detach records that the run no longer belongs to this command. A signal then ends only the command.
func (i *Interrupter) Detach() {
	i.mu.Lock()
	defer i.mu.Unlock()

	i.detached = true
}

// Detached reports whether Detach was called.
func (i *Interrupter) Detached() bool {
	i.mu.Lock()
	defer i.mu.Unlock()

	return i.detached
}

// Signalled reports whether a signal has been received.
func (i *Interrupter) Signalled() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.count > 0
}

func (i *Interrupter) signal(s os.Signal) {
	i.mu.Lock()
	i.count++
	if i.count == 1 {
		i.first = s
	}
	n := i.count
	submitting := i.client != nil && !i.detached
	running := !i.run.IsZero()
	i.mu.Unlock()

	if n == 1 && s != os.Interrupt {
		i.runLater(i.answerWithin(), i.endIfUnanswered)
		i.runLater(i.endWithin(), i.endLate)
	}

	switch {
	case !submitting, n == 2 && !running:
		i.endCommand()
	case n == 1 && running:
		i.requestStop()
	case n == 2 && s != os.Interrupt: // timeout(1) and a closed terminal may send their signal twice
		i.endCommand()
	case n == 2:
		err := i.cancel(tasks.StopKill, killTimeout)
		i.endCommand()
		i.sayNotStopped(err)
	}
}

func (i *Interrupter) answerWithin() time.Duration { return cmp.Or(i.env.TermAnswer, termAnswer) }

// runLater calls f later, unless the command has ended by then.
func (i *Interrupter) runLater(d time.Duration, f func()) {
	t := time.AfterFunc(d, f)
	context.AfterFunc(i.over, func() { t.Stop() })
}

// endCommand ends the command at once.
func (i *Interrupter) endCommand() {
	i.abort(ErrInterrupted)
	if i.env.Exit != nil {
		i.runLater(lastTimeout, func() { i.env.Exit(ExitCancelled) })
	}
}

// submittedRun returns the run, if the agent has accepted the submission.
func (i *Interrupter) submittedRun() (run tasks.ID, ok bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.run, !i.run.IsZero()
}

// endIfUnanswered ends the command if the agent has not answered the submission.
func (i *Interrupter) endIfUnanswered() {
	if _, ok := i.submittedRun(); !ok {
		i.env.Warn("the agent isn't responding, but it may have accepted the job; hint: check later with: scagent tasks")
		i.endCommand()
	}
}

// endLate gives up waiting for cancelled tasks that still haven't ended, and ends the command with
// a warning.
func (i *Interrupter) endLate() {
	i.endCommand()
	if run, ok := i.submittedRun(); ok {
		i.env.Warn("some tasks still haven't stopped after %s; hint: check on them with: scagent status %s", render.Duration(i.endWithin()), i.shown(run))
	}
}

// messageHeadStart is how long requestStop delays its request, at most, so that "stopping the
// tasks" is printed before the tasks' own messages.
const messageHeadStart = 100 * time.Millisecond

// requestStop asks the agent to stop the run, and tells the user. The request runs in the
// background, because printing can block until standard error is read.
func (i *Interrupter) requestStop() {
	reason, timeout := tasks.StopInterrupt, CancelTimeout
	if i.first != os.Interrupt {
		reason, timeout = tasks.StopCancel, i.answerWithin()
	}

	said := make(chan struct{})
	i.wg.Go(func() {
		select {
		case <-said:
		case <-time.After(messageHeadStart):
		}

		err := i.cancel(reason, timeout)
		if errors.Is(err, context.DeadlineExceeded) && i.first != os.Interrupt {
			i.endCommand()
		}
		<-said
		i.sayNotStopped(err)
	})

	if !i.isEmpty.Load() {
		i.env.Status("stopping the tasks (press Ctrl-C again to kill them)")
	}
	close(said)
}

// cancel asks the agent to stop the run, which must have been submitted. If the run has been
// detached in the meantime, it keeps running and only the command ends.
func (i *Interrupter) cancel(reason tasks.StopReason, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	detached, err := i.client.CancelUnlessDetached(ctx, i.run, reason)
	if detached {
		i.Detach()
		i.endCommand()
	}
	return err
}

func (i *Interrupter) sayNotStopped(err error) {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		i.env.Error("can't stop job %s: the agent isn't responding", i.shown(i.run))
	case err != nil:
		i.env.Error("can't stop job %s: %s", i.shown(i.run), printable.Text(err.Error()))
	}
}
