package schedule

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
)

// LeftOut returns why w gets no task of c even though the user may have meant to include it: w is
// too old, is untrusted, or lacks the environment or a function's interpreter. It returns the zero
// value if w matches, or if the target would exclude w anyway.
func (c *Class) LeftOut(w *Worker) tasks.Mismatch {
	if c.fits[w.index].now {
		return tasks.Mismatch{}
	}

	lacking := c.abilityMismatch(w)
	why := cmp.Or(lacking, c.sizeMismatch(w))
	lacksMeans := lacking.Found() && (lacking == c.environmentMismatch(w) || lacking == c.calleeMismatch(w))
	isWorthNaming := why.Code == tasks.MismatchTooOld || why.Code == tasks.MismatchUntrusted || lacksMeans
	if why.Found() && !isWorthNaming {
		return tasks.Mismatch{}
	}

	w.node.Free = w.free()
	if c.where == nil || c.where.Match(&w.node) {
		return why
	}
	return tasks.Mismatch{}
}
