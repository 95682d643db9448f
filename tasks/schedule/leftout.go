package schedule

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

// laterFacts are the facts that older workers don't report. Each function reports whether a worker could have the fact
// after an upgrade.
var laterFacts = map[string]func(*Worker) bool{
	"distribution": predatesResources,
	"release":      predatesResources,
	"free_disk":    predatesResources,
	"gpu_model":    hasUndescribedGPUs,
	"gpu_memory":   hasUndescribedGPUs,
}

func predatesResources(w *Worker) bool { return w.Info.Resources == nil }

func hasUndescribedGPUs(w *Worker) bool {
	mayHaveGPUs := predatesResources(w) || w.Info.Resources[tasks.GPU] > 0
	return mayHaveGPUs && !w.Release().Has(release.GPUDetails)
}

// Release returns the release of w, as far as its document shows it.
func (w *Worker) Release() release.Number { return release.Of(release.Worker(&w.Info)) }

// tooOldFor returns a reason for which an upgrade of the worker is the remedy.
func tooOldFor(feature string) tasks.Mismatch {
	return tasks.Mismatch{Code: tasks.MismatchTooOld, Needs: feature}
}

// LeftOut returns why w gets no task of c although the target may mean it: w is too old or untrusted, or lacks the
// environment or the interpreter of a function. It returns the zero value for a worker that matches,
// and for one that the target excludes in any case.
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
	if isTooOld := laterFacts[fact]; isTooOld == nil || !isTooOld(w) {
		return ""
	}
	return fact
}
