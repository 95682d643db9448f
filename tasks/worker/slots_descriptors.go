package worker

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Each running task uses some of the agent's file descriptors. With many slots and a low limit, a
// task waits in its slot until enough are free, instead of failing halfway. Open descriptors are
// only counted when the estimates, including an idle interpreter for each slot, exceed half the limit.

const (
	// Estimates of the peak number of descriptors that an attempt has open.
	descriptorsOfProgram     = 9
	descriptorsOfInputs      = 8 // and one for each part of a project
	descriptorsOfInterpreter = 10

	// spareDescriptors stay free for links, transfers and the API.
	spareDescriptors = 48

	// settleTime is how long after its start, or after its preparation, an attempt may still open more files.
	settleTime = time.Second

	descriptorInterval = 100 * time.Millisecond

	waitsForDescriptors = "waits for free file descriptors, because its agent's limit is too low (see ulimit -n)"
)

// Descriptors tells a worker about the open files of its process.
type Descriptors interface {
	// Limit and Open return 0 if the number is unknown.
	Limit() int
	Open() int
}

// descriptorLedger tracks the attempts that have been allotted file descriptors, and the ones that
// are waiting for them. Worker.mu guards it.
type descriptorLedger struct {
	limit     int // the process's limit as last read; 0 if unknown
	estimated int // the sum for all holders
	holders   map[*attempt]time.Time
	waiting   []*attempt
	changed   chan struct{} // closed when a holder or the first waiting attempt leaves; may be nil
}

// descriptorsOf estimates the descriptors that a task needs.
func descriptorsOf(t *tasks.Task) int {
	if t.Kind == tasks.Function {
		return 0
	}

	n := descriptorsOfProgram
	if t.Callee != nil {
		n += descriptorsOfInterpreter
	}
	if len(t.Inputs) > 0 || t.Tree != nil || t.Setup != nil || t.Image != nil {
		n += descriptorsOfInputs
	}
	for _, in := range t.Inputs {
		if project.IsPart(in) {
			n++
		}
	}
	if parts := project.AllParts(t); len(parts) > 0 && filetree.IsTreeName(parts[0].Blob) || t.Tree != nil && filetree.IsTreeName(t.Tree.Blob) {
		n += blob.TreeDescriptors
	}
	return n + len(project.LooseFiles(t.Inputs))
}

// takeDescriptors allots file descriptors to a, and reports whether it may start at once. If not, a
// is queued, and the caller must call awaitDescriptors.
func (w *Worker) takeDescriptors(a *attempt) bool {
	if w.cfg.Descriptors == nil || a.task.Kind == tasks.Function {
		return true
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	l := &w.descriptors
	if a.slots == 0 || len(l.waiting) == 0 && w.hasDescriptorsLocked(a) {
		l.add(a)
		return true
	}

	l.waiting = append(l.waiting, a)
	return false
}

// hasDescriptorsLocked reports whether the agent has enough free file descriptors for a. It is
// always true if no other attempt holds any.
func (w *Worker) hasDescriptorsLocked(a *attempt) bool {
	l := &w.descriptors
	if l.limit == 0 {
		l.limit = w.cfg.Descriptors.Limit()
	}

	// Idle interpreters keep their descriptors, and there may be one for each slot.
	needed := descriptorsOf(a.task)
	atMost := l.estimated + needed + w.cfg.Slots*(descriptorsOfProgram+descriptorsOfInterpreter)
	if len(l.holders) == 0 || l.limit == 0 || atMost <= l.limit/2 {
		return true
	}

	for holder, since := range l.holders {
		if holder.mayOpenMoreLocked(since) {
			needed += descriptorsOf(holder.task)
		}
	}

	l.limit = w.cfg.Descriptors.Limit()
	return w.cfg.Descriptors.Open()+needed+spareDescriptors <= l.limit
}

// mayOpenMoreLocked reports whether a, which was allotted its descriptors at the time since, may
// still open more of them.
func (a *attempt) mayOpenMoreLocked(since time.Time) bool {
	p := a.preparation
	if p != nil && (p.step != "" || p.receipt != nil || time.Since(p.since) < settleTime) {
		return true
	}
	return time.Since(since) < settleTime
}

// awaitDescriptors waits until a is first in line and has its descriptors, or until ctx ends.
func (w *Worker) awaitDescriptors(ctx context.Context, a *attempt) error {
	defer a.preparation.wait("")

	for {
		changed, isFirst := w.tryDescriptors(a)
		if changed == nil {
			return nil
		}
		a.preparation.wait(waitsForDescriptors)

		var later <-chan time.Time // poll, because there is no event when others close their files
		if isFirst {
			later = time.After(descriptorInterval)
		}

		select {
		case <-changed:
		case <-later:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tryDescriptors gives a waiting attempt its descriptors, or returns a channel that is closed when it should try again.
func (w *Worker) tryDescriptors(a *attempt) (changed <-chan struct{}, isFirst bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	l := &w.descriptors
	isFirst = l.waiting[0] == a
	if isFirst && w.hasDescriptorsLocked(a) {
		l.remove(a)
		l.add(a)
		return nil, true
	}

	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.changed, isFirst
}

func (l *descriptorLedger) add(a *attempt) {
	if l.holders == nil {
		l.holders = map[*attempt]time.Time{}
	}
	l.holders[a] = time.Now()
	l.estimated += descriptorsOf(a.task)
}

// remove forgets a, whether it holds descriptors, waits for them, or needs none.
func (l *descriptorLedger) remove(a *attempt) {
	if len(l.holders)+len(l.waiting) == 0 {
		return
	}

	if _, isHolder := l.holders[a]; isHolder {
		delete(l.holders, a)
		l.estimated -= descriptorsOf(a.task)
	}
	if i := slices.Index(l.waiting, a); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}

	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}
