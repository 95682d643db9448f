package master

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
)

// workerSearch is the state of a submission while it waits for enough workers. The zero value begins a search.
type workerSearch struct {
	selection // the result

	isDryRun bool
	began    time.Time // when the wait began
	answers  mountAnswers
}

// searchLocked resolves the target of s. If it returns a pause, the caller must call it again after that.
func (ro *roster) searchLocked(search *workerSearch, s *tasks.Submission, c *schedule.Class) (*pause, error) {
	m := ro.m
	if m.closed {
		return nil, ErrClosed
	}

	isEarly := m.defersNewLocked()
	if m.quarantine != nil && !m.isDurable(&s.Options) {
		isEarly = false
		m.linkOwnWorkerLocked()
	}

	question := m.questionFor(s, search.isDryRun)
	anyOneWillDo := s.Target.One() && s.Options.Expect <= 1 && !s.Options.ExpectAll && question == nil
	if !isEarly && anyOneWillDo && c.Matched() {
		search.selection = selection{count: 1}
		return nil, nil
	}

	if unasked := ro.unaskedLocked(question, c, search.answers); len(unasked) > 0 && !isEarly {
		if search.answers == nil {
			search.answers = mountAnswers{}
		}
		return m.askMountsLocked(unasked, question, search.answers), nil
	}

	sel, provisional, err := ro.resolveLocked(s, c, search.answers)
	if err != nil && !isEarly {
		if reused, ok := ro.selectionForReuseLocked(s); ok {
			search.selection = reused
			return nil, nil
		}
	}

	if isEarly {
		err = wording.NoMatch(quarantineText)
	} else if later, accepted := unmatchedSelection(s); accepted && err != nil && !sel.allDeclined {
		search.selection = later
		return nil, nil
	}

	var patience time.Duration
	switch {
	case err != nil:
		patience = patienceForMatch(s, sel.allDeclined)
		sel = selection{mounts: search.answers}
	case provisional:
		patience = m.cfg.DocumentWait
	}

	search.began = cmp.Or(search.began, time.Now())
	if left := patience - time.Since(search.began); left > 0 {
		return ro.pauseForChangeLocked(s, c, left), nil
	}

	search.selection = sel
	return nil, m.withNeighbours(err)
}

// withNeighbours adds Config.Neighbours to an ErrNoMatch, because the missing workers may only lack
// the pool's secret.
func (m *Master) withNeighbours(err error) error {
	if !errors.Is(err, tasks.ErrNoMatch) || m.cfg.Neighbours == nil {
		return err
	}

	if text := m.cfg.Neighbours(); text != "" {
		return fmt.Errorf("%w; note: %s", err, text)
	}
	return err
}

// unmatchedSelection reports whether Options.Unmatched allows s to be accepted while no worker
// matches, and returns the selection to use in that case.
func unmatchedSelection(s *tasks.Submission) (sel selection, accepted bool) {
	switch o := &s.Options; {
	case !o.Unmatched || len(s.Target.On) > 0 || o.Expect > 1 || o.ExpectAll:
	case s.Target.N > 0 || s.Target.One():
		return selection{count: max(1, s.Target.N)}, true
	case o.Expect == 0 && !o.Ephemeral:
		return selection{count: 1, pending: true}, true
	}
	return selection{}, false
}

// patienceForMatch returns how long a submission waits while too few workers match.
func patienceForMatch(s *tasks.Submission, allDeclined bool) time.Duration {
	wait := s.Options.WaitWorkers
	if s.WaitAtMost > 0 {
		wait = min(wait, s.WaitAtMost)
	}
	if allDeclined && s.Options.Expect == 0 { // the path is probably wrong
		wait = min(wait, settleTime)
	}
	return wait
}

// pauseForChangeLocked returns a pause until the workers change. Meanwhile the class of s is in use, and its slots count as wanted.
func (ro *roster) pauseForChangeLocked(s *tasks.Submission, c *schedule.Class, atMost time.Duration) *pause {
	slots := schedule.LeastSlots(max(1, s.Target.N), s.Options.Slots)
	slots = max(1, slots) // a task that takes no slot still needs a worker

	ro.wantedSlots += slots
	ro.m.sched.Enter(c)

	p := ro.m.pauseLocked(&ro.changed, atMost)
	p.endLocked = func() {
		ro.wantedSlots -= slots
		ro.m.sched.Leave(c)
	}
	return p
}

// checkPendingLocked takes the place of searchLocked for a submission whose workers are selected
// later. It only checks the names in the target, and only returns a pause to wait for Resume.
func (ro *roster) checkPendingLocked(s *tasks.Submission) (*pause, error) {
	switch m := ro.m; {
	case m.closed:
		return nil, ErrClosed
	case m.defersNewLocked():
		return m.pauseLocked(&ro.changed, forever), nil
	case isOfSchedule(&s.Options):
		return nil, nil
	}
	return nil, ro.checkNamesLocked(s.Target.On)
}
