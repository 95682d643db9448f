package master

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Call submits an ephemeral task for one worker and waits for its result. If ctx ends first, it
// cancels the task and returns a *tasks.RunError with the cause.
func (m *Master) Call(ctx context.Context, s *tasks.Submission) (res tasks.Result, err error) {
	r, err := m.call(ctx, s)
	if err == nil {
		res = *r
	}
	return res, err
}

// call implements Call. It returns a pointer, because copies of the result would enlarge the stack
// of every waiting caller.
func (m *Master) call(ctx context.Context, s *tasks.Submission) (*tasks.Result, error) {
	s.Options.Ephemeral = true
	s.Task.Awaited = true
	if ctx.Err() != nil && m.ctx.Err() == nil {
		return nil, &tasks.RunError{Code: tasks.NeverReached, Text: "it was not sent", Cause: contextError(ctx)}
	}
	s.Deadline, _ = ctx.Deadline()

	var ended, check chan struct{}
	r, err := m.submit(ctx, s, func(r *Run) {
		ended = make(chan struct{})
		r.taskEnded.c = ended
		r.isCall = true
		check = m.nextSecondLocked()
	})
	switch {
	case err != nil && ctx.Err() != nil && !errors.Is(err, ErrClosed):
		return nil, &tasks.RunError{Code: tasks.NeverReached, Text: "no worker was found in time", Cause: contextError(ctx)}
	case err != nil:
		return nil, err
	}

	c := call{run: r, matchedAt: time.Now()}
	for {
		select {
		case <-ended: // also when the master is closed
			if len(r.tasks) == 1 { // the result is final, so no lock is needed
				res := r.tasks[0].result
				m.historyAnswered(res)
				return callResult(ctx, res)
			}

			rs, err := r.next(ctx, 0)
			if err != nil {
				return nil, err
			}
			return m.resultFor(rs[0]), nil
		case <-check:
			check = c.check()
		case <-ctx.Done():
			return c.abandon(ctx)
		}
	}
}

// endedError is the error of a context that was cancelled with a custom cause. It has the cause's
// message, and also matches context.Canceled or context.DeadlineExceeded.
type endedError struct{ cause, err error }

func (e endedError) Error() string   { return e.cause.Error() }
func (e endedError) Unwrap() []error { return []error{e.cause, e.err} }

// contextError returns the cause of an ended context. It always matches ctx.Err().
func contextError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if errors.Is(cause, ctx.Err()) {
		return cause
	}
	return endedError{cause, ctx.Err()}
}

// callResult returns the result of a call. The worker stops a function at the deadline of its call,
// and the result can arrive before the caller notices the deadline. The caller gets the same error in
// both cases.
func callResult(ctx context.Context, r *tasks.Result) (*tasks.Result, error) {
	deadline, ok := ctx.Deadline()
	if r.Code != tasks.Timeout || !ok || time.Now().Before(deadline) {
		return r, nil
	}

	e := &tasks.RunError{
		Task:    r.ID,
		Worker:  r.Worker,
		Attempt: r.Attempt,
		Code:    r.Code,
		Text:    r.Text,
		Cause:   context.DeadlineExceeded,
	}
	if ctx.Err() != nil {
		e.Cause = contextError(ctx)
	}
	return nil, e
}

// call is the state of a Call while it waits for its result. Only the goroutine of the caller uses it.
type call struct {
	run       *Run
	matchedAt time.Time // when a worker last matched the task
}

// abandon cancels the task of a call whose context has ended, and returns an error that says how far
// the task got. If there is a result by now, it returns that.
func (c *call) abandon(ctx context.Context) (*tasks.Result, error) {
	r, m := c.run, c.run.m
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	t := r.tasks[0]
	if t.state().Final() {
		return callResult(ctx, t.result)
	}

	cause := contextError(ctx)
	code, reason := tasks.Cancelled, tasks.StopCancel
	if errors.Is(cause, context.DeadlineExceeded) {
		code, reason = tasks.Timeout, tasks.StopTimeout
	}

	e := &tasks.RunError{Task: t.ID, Cause: cause}
	if t.worker() != nil {
		e.Worker = t.worker().Info.Name
	}
	if t.starts > 0 {
		e.Attempt = t.shown
	}

	switch {
	case t.open != nil && t.open.seat.Step >= schedule.Started:
		e.Code, e.Text = code, "it was running, and was told to stop"
	case t.starts == 0:
		e.Code, e.Text = tasks.NeverReached, "it had not started"
		if why := t.waitText(); why != "" {
			e.Text += ": " + why
		}
	case t.worker() == nil && t.extra != nil && t.extra.lostOn != "":
		e.Code, e.Text = tasks.Lost, fmt.Sprintf("worker %q was lost and may have run it; note: %s", t.extra.lostOn, t.waitText())
	case t.worker() == nil:
		e.Code, e.Text = tasks.Failed, "it had failed and was waiting for another attempt"
	default:
		e.Code, e.Text = tasks.Lost, "it was sent to the worker, and may have run"
	}

	r.cancelLocked(reason)
	return nil, e
}

// unschedulableInterval is the time between checks whether a worker still matches a call.
const unschedulableInterval = time.Second

// check fails the call if no worker has matched it for Options.WaitWorkers. The returned channel is
// closed when the next check is due.
func (c *call) check() (next chan struct{}) {
	r, m := c.run, c.run.m
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	next = m.nextSecondLocked()
	t := r.tasks[0]
	needsAnyWorker := t.Queued() && t.open == nil && t.Bound == nil
	if !needsAnyWorker || m.sched.HasWorker(&t.Task, schedule.Refused, nil) {
		c.matchedAt = time.Now()
		return next
	}
	if time.Since(c.matchedAt) < r.Options.WaitWorkers {
		return next
	}

	text := m.sched.Explain(t.Class)
	if t.extra != nil && t.extra.lostOn != "" {
		text = fmt.Sprintf("worker %q was lost and may have run it; note: %s", t.extra.lostOn, text)
		t.end(tasks.StateLost, &tasks.Outcome{Code: tasks.Lost, Text: text})
		return next
	}
	t.failUnscheduled(tasks.NeverReached, text)
	return next
}
