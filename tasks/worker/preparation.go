package worker

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// preparation is the part of an attempt with a setup or an image that comes before its program. It does not count
// against the timeout. Worker.mu guards it, except for constant fields.
type preparation struct {
	a       *attempt      // constant
	timeout time.Duration // constant; 0: none

	step  string      // empty: the preparation has ended, or not begun
	since time.Time   // when it began or, without a step, when it ended; zero: the runner has reported nothing
	timer *time.Timer // stops the attempt after the timeout; nil while the clock is halted
}

// runPrepared calls the runner of a task with a setup or an image. Its context has no deadline, because the end of
// the timeout is not known before the program starts.
func (w *Worker) runPrepared(a *attempt, forRunner *tasks.Attempt, timeout time.Duration) tasks.Outcome {
	p := &preparation{a: a, timeout: timeout}

	w.mu.Lock()
	a.preparation = p
	p.startClockLocked()
	w.mu.Unlock()

	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		p.haltClockLocked()
	}()
	return w.callWithBudget(&a.ctx, a, forRunner, timeout)
}

// report is tasks.Attempt.Preparing.
func (p *preparation) report(step string) {
	a := p.a
	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	isRepeated := step == p.step && !p.since.IsZero()
	if a.phase != wire.Running || isRepeated {
		return
	}

	if step == "" || p.step == "" {
		p.since = time.Now()
	}
	p.step = step

	p.haltClockLocked()
	if step == "" {
		p.startClockLocked()
	}

	if a.link != nil {
		p.sendLocked(a.link)
	}
}

// sendAgeLocked tells a master, which may have restarted, since when a prepares or runs.
func (a *attempt) sendAgeLocked(l *wire.Link) {
	switch {
	case a.preparation != nil:
		a.preparation.sendLocked(l)
	case a.phase == wire.Running && !a.began.IsZero():
		l.SendPreparing(a.key, wire.Preparation{Age: time.Since(a.began)})
	}
}

// sendLocked sends the current step to the master, if the runner has reported any.
func (p *preparation) sendLocked(l *wire.Link) {
	if !p.since.IsZero() {
		l.SendPreparing(p.a.key, wire.Preparation{Step: p.step, Age: time.Since(p.since)})
	}
}

func (p *preparation) startClockLocked() {
	if p.timeout > 0 {
		p.timer = time.AfterFunc(p.timeout, func() { p.a.timeUp(p.timeout) })
	}
}

func (p *preparation) haltClockLocked() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}
