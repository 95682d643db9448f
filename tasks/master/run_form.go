package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// form bundles the four strategies in which runs differ:
//
//   - set stores the tasks.
//   - ledger records the run and its results.
//   - attempts records the attempts, if the run continues after a restart.
//   - delivery hands the results to clients.
//
// The form is chosen when a run is created or restored, and only Change.Detach alters it. It is
// derived from the options, so the journal doesn't store it.
type form struct {
	set      taskSet
	ledger   ledger
	attempts attemptLedger
	delivery delivery

	batch   *Batch // the batch that adds tasks to the run; nil for a single submission
	durable bool   // the run and its results are stored in the journal
	resumes bool   // the run continues after a restart of this agent

	storesFirst bool // clients only see a result once it is in the journal
	pacesLimit  bool // Batch.Add does not wait, so the pacing enforces the limit
}

// All runs of single submissions share these forms, since there may be millions. Such a run is
// sealed at once, which means that no tasks can be added to it.
var (
	memoryForm = &form{set: fixedSet{}, ledger: noLedger{}, attempts: unrecordedAttempts{}, delivery: replay{}}

	durableForm = &form{
		set:         fixedSet{},
		ledger:      singleRecords{},
		attempts:    recordedAttempts{},
		delivery:    replay{},
		durable:     true,
		resumes:     true,
		storesFirst: true,
	}
)

// formOfSubmission returns the form of a run that isn't a batch.
func formOfSubmission(durable bool) *form {
	if durable {
		return durableForm
	}
	return memoryForm
}

// formOfBatch returns the form of the run of b.
func formOfBatch(b *Batch, o *tasks.Options) *form {
	f := &form{batch: b, set: growingSet{b}, ledger: noLedger{}, attempts: unrecordedAttempts{}, delivery: &b.handover}
	if b.stored == nil {
		return f
	}

	// A batch that isn't detached ends with its client. Unless it is rejoinable, only its results
	// survive a restart.
	f.durable = true
	f.set = storedSet{growingSet{b}}
	f.ledger = lateBlockRecords{blockRecords{b}}

	switch {
	case o.Detached:
		f.detach()
		f.delivery = fromJournal{}
	case o.Rejoinable:
		f.resumes = true
		f.attempts = lateAttempts{b}
	}
	return f
}

// detach switches the form of a durable batch to run without a client, by recording everything in
// the journal first.
func (f *form) detach() {
	f.resumes = true
	f.storesFirst = true
	f.pacesLimit = true
	f.ledger = blockRecords{f.batch}
	f.attempts = recordedAttempts{}
}

// newRun returns a run without tasks. A submission seals it at once, and a batch after its last task.
func (m *Master) newRun(id tasks.ID, f *form, options *tasks.Options, target *tasks.Target) *Run {
	r := &Run{m: m, id: id, form: f}
	r.Options = options
	r.sealed = f.batch == nil
	r.several = !r.sealed || target.Several()

	if target.N > 1 {
		r.Apart = map[string]*schedule.Task{}
	}
	return r
}
