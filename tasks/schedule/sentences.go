package schedule

import (
	"github.com/scagent/scagent/tasks/internal/wording"
)

// This file gives the scheduler's reasons as sentences for people. Code that branches on a reason uses its fields.

// Unavailable is the prefix of the reason that Class.Lacks returns for a worker that accepts no
// tasks.
const Unavailable = "unavailable"

// Lacks returns a sentence that says why w doesn't match c, or "". It doesn't evaluate the target's
// query, and leaves slots and resources to TooLarge.
func (c *Class) Lacks(w *Worker) string { return wording.Mismatch(c.abilityMismatch(w)) }

// LacksEnvironment returns a sentence that says why w can't provide c's setup or image, is too old
// for a feature that c's tasks use, or accepts only tasks with an image. It returns "" if none of
// these applies.
func (c *Class) LacksEnvironment(w *Worker) string { return wording.Mismatch(c.environmentMismatch(w)) }

// TooLarge returns a sentence that says which slots or resources w lacks for a task of c even when
// it is idle, or "".
func (c *Class) TooLarge(w *Worker) string { return wording.Mismatch(c.sizeMismatch(w)) }

// Judge reports whether w matches c now, and why.
func (c *Class) Judge(w *Worker) (matches bool, why string) {
	if m := c.Mismatch(w); m.Found() {
		return false, wording.Mismatch(m)
	}
	return true, "matches"
}

// LeavesOut returns a sentence that says why w is left out although the user may have meant to
// include it, or "". It is the text form of LeftOut.
func (c *Class) LeavesOut(w *Worker) string { return wording.Mismatch(c.LeftOut(w)) }

// WaitsFor returns a sentence that says which resource a task of c is waiting for on w and which
// tasks are using it, or that w has a backlog of result files. It returns "" if neither applies.
func (c *Class) WaitsFor(w *Worker) string { return wording.Wait(c.shortageOn(w)) }

// HeldBy describes whose tasks occupy the slots that t is waiting for, as a phrase to append to a
// sentence. It is the text form of SlotHolders.
func (s *Scheduler) HeldBy(t *Task) string { return wording.Holders(s.SlotHolders(t)) }

// Why returns a sentence that says why t is still queued. It is the text form of Wait.
func (s *Scheduler) Why(t *Task, known map[*Class]string) string {
	return perClass(s, t, known, func(t *Task) string { return wording.Wait(s.wait(t)) })
}
