package archive

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// OwnerFilter restricts a listing to the jobs of one user.
type OwnerFilter struct{ *ownership.Identity }

// AnyOwner selects all jobs, also those without an owner.
var AnyOwner OwnerFilter

// Selects reports whether a job with the options o passes the filter.
func (f OwnerFilter) Selects(o *tasks.Options) bool {
	return f == AnyOwner || f.Owns(o.Owner, o.From)
}

// Selects reports whether a run in the journal passes the filter f. Results and totals don't record
// the submitting node, so it may have to read the run's submission.
func (ar *Archive) Selects(f OwnerFilter, run tasks.ID, owner string) bool {
	switch {
	case f == AnyOwner:
		return true
	case !f.IsCalled(owner):
		return false
	case f.Node == "":
		return true
	}

	rec, err := record.Read[record.Run](ar.journal, record.KindRun, run)
	return err == nil && f.Selects(&rec.Options)
}
