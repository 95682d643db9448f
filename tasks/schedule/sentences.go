package schedule

import (
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// This file gives the scheduler's reasons as sentences for people. Code that branches on a reason uses its fields.

// Unavailable is the start of what Lacks returns for a worker that accepts no tasks.
const Unavailable = "unavailable"

// Lacks returns the reason why w does not match c, or "". It checks neither the query nor what TooLarge does.
func (c *Class) Lacks(w *Worker) string { return wording.Mismatch(c.abilityMismatch(w)) }

// LacksEnvironment returns the reason of Lacks if it concerns the setup, the image or the checkpoint of c, or "".
func (c *Class) LacksEnvironment(w *Worker) string { return wording.Mismatch(c.environmentMismatch(w)) }

// TooLarge returns what w has too little of for a task of c even when it is idle, or "".
func (c *Class) TooLarge(w *Worker) string { return wording.Mismatch(c.sizeMismatch(w)) }

// Judge reports whether w matches c now, and why.
func (c *Class) Judge(w *Worker) (matches bool, why string) {
	if m := c.Mismatch(w); m.Found() {
		return false, wording.Mismatch(m)
	}
	return true, "matches"
}

// LeavesOut is LeftOut as a sentence.
func (c *Class) LeavesOut(w *Worker) string { return wording.Mismatch(c.LeftOut(w)) }

// IsTooOld reports whether a reason of LeavesOut says that the worker needs an upgrade.
//
// Deprecated: Compare the code of Class.LeftOut with tasks.MismatchTooOld.
func IsTooOld(why string) bool { return oldtext.IsTooOld(why) }

// WaitsFor returns which resource a task of c lacks on w and which tasks have it, or that w has a backlog of files.
// Otherwise it returns "".
func (c *Class) WaitsFor(w *Worker) string { return wording.Wait(c.shortageOn(w)) }

// HeldBy is SlotHolders as an addition to a sentence.
func (s *Scheduler) HeldBy(t *Task) string { return wording.Holders(s.SlotHolders(t)) }

// Why is Wait as a sentence.
func (s *Scheduler) Why(t *Task, known map[*Class]string) string {
	return perClass(s, t, known, func(t *Task) string { return wording.Wait(s.wait(t)) })
}
