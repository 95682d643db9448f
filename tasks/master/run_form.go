package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// form says where a run has its tasks, how they are recorded, and how their results are delivered. It is chosen when the
// run is made or restored, and only Change.Detach alters it. It follows from the options, so the journal does not store it.
type form struct {
	set      taskSet
	ledger   ledger
	attempts attemptLedger
	delivery delivery

	batch   *Batch // through which the run gains tasks; nil if it is sealed at once
	durable bool   // the journal has the run and its results
	resumes bool   // the run continues after a restart of this agent

	storesFirst bool // clients see an end only when the journal has it
	pacesLimit  bool // Batch.Add does not wait, so the pacing enforces the limit
}

// All runs of single submissions share these forms, since there may be millions.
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

// formOfSubmission returns the form of a run that is sealed at once.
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

	// An attended batch ends with its client. Unless it is rejoinable, only its results survive a restart.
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

// detach lets a durable batch record all that a client would otherwise know.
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
