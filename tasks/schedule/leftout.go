package schedule

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

// laterFact looks up a fact that older workers don't report. It returns a function that reports whether
// a worker could have the fact after an upgrade, or nil for a fact that every release reports.
func laterFact(name string) func(*Worker) bool {
	switch name {
	case "distribution", "release", "free_disk":
		return predatesResources
	case "gpu_model", "gpu_memory":
		return hasUndescribedGPUs
	}
	return nil
}

func predatesResources(w *Worker) bool { return w.Info.Resources == nil }

func hasUndescribedGPUs(w *Worker) bool {
	mayHaveGPUs := predatesResources(w) || w.Info.Resources[tasks.GPU] > 0
	return mayHaveGPUs && !w.Release().Has(release.GPUDetails)
}

// Release returns w's scagent release, as far as that can be told from what w advertises.
func (w *Worker) Release() release.Number { return release.Of(release.Worker(&w.Info)) }

// tooOldFor returns the mismatch for a worker that must be upgraded to support feature.
func tooOldFor(feature string) tasks.Mismatch {
	return tasks.Mismatch{Code: tasks.MismatchTooOld, Needs: feature}
}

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

	if fact := c.unreportedFact(w); fact != "" {
		return cmp.Or(why, tooOldFor("facts."+fact))
	}
	return tasks.Mismatch{}
}

// unreportedFact returns the fact that the query of c needs to judge w, if w is too old to report it. Otherwise it
// returns "".
func (c *Class) unreportedFact(w *Worker) string {
	fact := c.where.MissingFact(&w.node)
	if isTooOld := laterFact(fact); isTooOld == nil || !isTooOld(w) {
		return ""
	}
	return fact
}
