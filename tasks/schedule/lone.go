package schedule

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// A lone task is a command that was submitted by itself, for any one worker. Typically it is a build
// that somebody is waiting for, so it should get the most spare capacity: an idle desktop with 8 slots
// beats an idle laptop with 2. Lists and function calls fill all workers anyway, so for them only the
// present load counts.

// minWaitForWorseHost is how long the rest of an upload must take before a lone task without a project
// gives up the worker that was chosen for it, in favour of a smaller one or the submitter's host.
const minWaitForWorseHost = time.Minute

// isLone reports whether a submission makes a lone task. group is as for Scheduler.Class.
func isLone(sub *tasks.Submission, group tasks.ID) bool {
	isCommand := sub.Task.Kind.RunsPrograms() && sub.Task.Callee == nil
	return isCommand && group.IsZero() && sub.Target.One()
}

// isSubmitter reports whether w is the host from which the tasks of c were submitted. With keepers,
// that isn't the master's own node.
func (c *Class) isSubmitter(w *Worker) bool { return w.isHost(c.key.from) }

// IsSubmitterOf reports whether w is the host from which t was submitted.
func (w *Worker) IsSubmitterOf(t *Task) bool { return w.isHost(t.Group.Options.From) }

// isHost reports whether w is the node in tasks.Options.From, which is empty for the master's own.
func (w *Worker) isHost(from string) bool {
	if from != "" {
		return w.ID == from
	}
	return w.IsLocal
}

// loadWith returns the load that w would have with one more task of c. A task that takes all slots
// or none counts as one slot, so that it also goes to the larger of two idle workers.
func (w *Worker) loadWith(c *Class) float64 {
	return w.load() + float64(max(1, c.key.slots))/float64(max(1, w.Info.Slots))
}

// KeepReason says why a project runs on the submitter's host, although its user may expect another worker.
type KeepReason uint8

const (
	UsesPath     KeepReason = iota + 1 // the other worker can't mount the project at the path that the task uses
	IsPrepared                         // only the submitter's host has the task's setup or image ready
	OtherIsBusy                        // the other worker is larger, but has more load, mostly from tasks
	OtherIsUsed                        // the other worker is larger, but has more load, mostly from programs outside the pool
	Unexplained                        // the other worker is larger, and none of these reasons applies
	ListUsesPath                       // like UsesPath, for a list, which runs on all workers that can mount
)

// placeLone returns the worker for the lone task t, or nil if none has room. If only the project's
// path keeps t on the submitter's host, it also returns the worker that would have got t otherwise.
func (s *Scheduler) placeLone(t *Task) (chosen, passedOver *Worker) {
	c := t.Class

	var own *Worker
	others := s.candidates[:0]
	for w := range s.readyFor(t) {
		if c.isSubmitter(w) {
			own = w
		} else {
			others = append(others, w)
		}
	}
	defer func() {
		clear(others)
		s.candidates = others
	}()

	// Mounts rank the other hosts among themselves, but usually don't count against the submitter's host.
	// So first find the hosts that beat the submitter's, and then the best of those.
	for _, w := range others {
		switch {
		case own != nil && !c.beatsSubmitter(w, own, c.key.usesPath):
			if c.key.usesPath && c.beatsSubmitter(w, own, false) {
				passedOver = c.better(w, passedOver)
			}
		default:
			chosen = c.better(w, chosen)
		}
	}

	if chosen == nil && own == nil {
		return nil, nil
	}
	if chosen == nil {
		chosen = own
	}
	if chosen = s.preferCacheDirs(t, s.preferHolder(t, chosen), others); chosen != own {
		return chosen, nil
	}
	return own, passedOver
}

// assignLone gives t to the worker that placeLone has chosen.
func (s *Scheduler) assignLone(t *Task, w, passedOver *Worker) {
	t = s.choose(t, w)
	s.explainKeeping(t, w, passedOver)
	s.assign(t, w)
}

// explainKeeping reports the action KeptHere if the project of t is about to run on the submitter's host, in
// place of passedOver or of a larger worker. passedOver may be nil.
func (s *Scheduler) explainKeeping(t *Task, chosen, passedOver *Worker) {
	c := t.Class
	if passedOver != nil {
		s.act(Action{Kind: KeptHere, Task: t, Worker: passedOver, Why: UsesPath})
		return
	}
	if !c.key.hasProject || !c.isSubmitter(chosen) || c.prefer != nil {
		return
	}

	largest := chosen
	for _, w := range s.workers {
		if w != nil && w.Info.Slots > largest.Info.Slots && s.mayRun(t, w) {
			largest = w
		}
	}

	if largest != chosen {
		s.act(Action{Kind: KeptHere, Task: t, Worker: largest, Why: c.keepReason(chosen, largest)})
	}
}

// keepReason returns why a lone task of c goes to own, although the worker larger has more slots.
func (c *Class) keepReason(own, larger *Worker) KeepReason {
	loadOfTasks := larger.load() - larger.Info.Others

	switch {
	case !larger.hasFreeSlots(c):
		return OtherIsBusy
	case c.warmthOf(own) > c.warmthOf(larger):
		return IsPrepared
	case larger.loadWith(c) <= own.loadWith(c):
		return Unexplained
	case larger.Info.Others > loadOfTasks:
		return OtherIsUsed
	}
	return OtherIsBusy
}

// offerElsewhere is called when w is about to take the lone task t only because it was woken first.
// If a better worker is also free, it assigns t to that worker and returns true.
func (s *Scheduler) offerElsewhere(t *Task, w *Worker) bool {
	t.Class.makeReady(w)

	best, passedOver := s.placeLone(t)
	switch {
	case best == nil:
		return false
	case best == w:
		s.explainKeeping(t, w, passedOver)
		return false
	case !best.hasFreeSlots(t.Class) || s.next(best, false) != t:
		return false
	}

	s.assignLone(t, best, passedOver)
	return true
}

// beatsSubmitter reports whether w suits a lone task of c at least as well as the submitter's host.
func (c *Class) beatsSubmitter(w, own *Worker, countsMounts bool) bool {
	return c.compare(w, own, countsMounts) >= 0
}

// holdsInVain reports whether a lone task of c should go to picked even though holder already has
// its files. This applies only if holder is the submitter's host. A project always goes to picked,
// because one upload serves all of its later jobs.
func (c *Class) holdsInVain(holder, picked *Worker, savesMuch bool) bool {
	if !c.key.lone || !c.isSubmitter(holder) || !picked.hasFreeSlots(c) {
		return false
	}
	return c.key.hasProject || !savesMuch
}

// undoesChoice reports whether moving a task to w, to save the rest of its upload, would take a lone task back to
// a worker that placeLone has ranked lower. The submitter's host would otherwise always win, as it needs no upload.
func (p *Preparation) undoesChoice(w *Worker) bool {
	c := p.Task.Class
	if !c.key.lone || p.InputBytes == 0 {
		return false
	}

	isWorse := c.isSubmitter(w) || w.Info.Slots < p.Worker.Info.Slots
	return isWorse && (c.key.hasProject || p.Left < minWaitForWorseHost)
}
