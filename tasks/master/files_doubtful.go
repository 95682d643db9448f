package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/wire"
)

// noteDoubtfulInput sets tasks.Cause.DoubtfulInput in a successful result if t used a file from an
// earlier task that may not have done all its work.
func (t *task) noteDoubtfulInput(r *tasks.Result) {
	rec := t.run.startRecordLocked()
	if r.State != tasks.StateDone || rec == nil || !jobfiles.HaveDoubt(rec.Files) {
		return
	}

	what, _ := wire.DecodeTask(t.Spec) // after an error, JobInputs is empty
	if source := jobfiles.DoubtOf(what.JobInputs, rec.Files); source != "" {
		cause := r.Cause.OrZero()
		cause.DoubtfulInput = source
		r.Cause = &cause
	}
}
