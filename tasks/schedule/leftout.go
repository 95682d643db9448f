package schedule

import (
	"cmp"
	"slices"
	"strings"
)

// tooOld begins each reason for which an upgrade of the worker is the remedy.
const tooOld = "too old for "

// laterFacts are the facts that workers without resources do not report.
var laterFacts = []string{"distribution", "release", "free_disk"}

// IsTooOld reports whether a reason of LeavesOut says that the worker needs an upgrade.
func IsTooOld(why string) bool { return strings.HasPrefix(why, tooOld) }

// LeavesOut returns why w gets no task of c although the target may mean it: w is too old, or lacks the environment. It
// returns "" for a worker that matches, and for one that the target excludes in any case.
func (c *Class) LeavesOut(w *Worker) string {
	if c.fits[w.index].now {
		return ""
	}

	lacking := c.Lacks(w)
	why := cmp.Or(lacking, c.TooLarge(w))
	isWorthNaming := IsTooOld(why) || lacking != "" && lacking == c.LacksEnvironment(w)
	if why != "" && !isWorthNaming {
		return ""
	}

	w.node.Free = w.free()
	if c.where == nil || c.where.Match(&w.node) {
		return why
	}

	if fact := c.unreportedFact(w); fact != "" {
		return cmp.Or(why, tooOld+"facts."+fact)
	}
	return ""
}

// unreportedFact returns the fact that the query of c needs to judge w, if w is too old to report it. Otherwise it
// returns "".
func (c *Class) unreportedFact(w *Worker) string {
	if w.Info.Resources != nil {
		return ""
	}

	fact := c.where.MissingFact(&w.node)
	if !slices.Contains(laterFacts, fact) {
		return ""
	}
	return fact
}
