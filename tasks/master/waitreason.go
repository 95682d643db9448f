package master

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// explainAfter is how long a run waits for its first start before its followers get a notice with the reason.
const explainAfter = 2 * time.Second

// Notify enables notices for people, such as the reason why no task of the run has started for a
// while. It is called at most once, before Next.
func (f *Follower) Notify() {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()

	f.noticeTimer = f.m.after(explainAfter, func() {
		if !f.closed && f.run.awaitsFirstAnswerLocked() {
			f.noticeTimer.Reset(explainAfter)
			return
		}

		f.noticeProgressLocked(false)
		if f.run.begun || f.run.ended > 0 {
			return
		}

		t := f.m.sched.First(f.run.id)
		if len(f.run.tasks) > 0 {
			t = &f.run.tasks[0].Task
		}
		if t == nil {
			return
		}

		if why := taskOf(t).waitReason(nil); why != "" {
			f.run.noticeLocked("wait", "waiting: "+why)
		}
	})
}

// waitReason returns the reason why t is queued or cannot end, or "". known is that of schedule.Scheduler.Why.
func (t *task) waitReason(known map[*schedule.Class]string) string {
	w, shown := t.worker(), t.shownAttempt()
	attempts := t.attemptsText()
	switch {
	case t.extra != nil && t.extra.waitsForRoom:
		return tasks.FilesWaitText + t.run.m.hostName()
	case attempts != "":
		return attempts
	case shown != nil && shown.preparation() != nil:
		return shown.preparationText()
	case !t.awaitsStart():
		return ""
	case w == nil && t.run.onHoldLocked() && !t.run.keepsTimesLocked():
		return t.run.holdText()
	case t.run.pendingLocked():
		return t.pendingReason()
	case w == nil && t.run.extra != nil && t.run.extra.noRoom > 0:
		return "the disk of the agent has no room for the files of this run; scagent fetch makes room"
	case t.isHeld():
		return "other tasks of its run come first"
	case t.backingOff:
		return "its last attempt did not succeed; it is tried again after a delay"
	case w == nil && t.run.m.held != "":
		return t.run.m.held
	case w != nil && w.link == nil:
		return fmt.Sprintf("worker %q is not reached yet", w.Info.Name)
	case w != nil && t.run.Options.Need != "":
		return fmt.Sprintf("next on worker %q, where tasks of other hosts have its slots or %s", w.Info.Name, t.run.Options.Need) + t.run.m.sched.HeldBy(&t.Task)
	case w != nil:
		return fmt.Sprintf("next on worker %q, all slots busy", w.Info.Name) + t.run.m.sched.HeldBy(&t.Task)
	case t.Bound == nil:
		return t.run.m.sched.Why(&t.Task, known)
	}

	w = t.bound()
	why := cmp.Or(t.Class.WaitsFor(&w.Worker), "all slots busy") + t.run.m.sched.HeldBy(&t.Task)
	switch {
	case !w.Listed:
		why = "away"
	case w.Draining:
		why = "draining"
	case !w.Admits(t.Class):
		why = schedule.Unavailable
	case !w.unreachableSince.IsZero():
		why = "not reached"
	}
	return fmt.Sprintf("it is for worker %q, %s", w.Info.Name, why)
}

// awaitsStart reports whether t is queued, and neither its submission nor its end is under way.
func (t *task) awaitsStart() bool {
	shown := t.shownAttempt()
	isEnding := t.endRecorded || shown != nil && shown.hasRun()
	return t.state() == tasks.StateQueued && !isEnding && !t.run.accepting
}

// slotsHeldBy returns which other runs have tasks on the workers that match t, the two with most, in the form of an addition
// to its waitReason.
func (t *task) slotsHeldBy() string {
	m := t.run.m
	held := map[*Run]int{}
	for _, w := range m.sched.Matching(t.Class) {
		for o := range tasksOf(w.Tasks()) {
			if o.run != t.run && !o.run.Options.Ephemeral {
				held[o.run]++
			}
		}
	}

	runs := slices.SortedFunc(maps.Keys(held), func(a, b *Run) int { return cmp.Or(held[b]-held[a], a.id.Compare(b.id)) })
	text := ""
	for _, r := range runs[:min(len(runs), 2)] {
		text += fmt.Sprintf(", %d by %s", held[r], cmp.Or(r.Options.Name, r.id.Short()))
	}
	return text
}
