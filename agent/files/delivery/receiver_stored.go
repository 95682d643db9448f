package delivery

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/ownership"
)

// Job describes a job that the agent has stored. Its results record where their files should be
// written.
type Job struct {
	ID        tasks.ID       // the ID of the job, or of a single task
	Submitted *api.Submitted // may be nil in a Fetch whose purpose is decide.Program

	User       ownership.Identity // the user who receives the results
	IsFromHere bool               // the job was submitted on this host, so its paths are valid here

	// JoblogRow, if not nil, returns the value of Plan.JoblogRow for a result.
	JoblogRow func(*api.StreamEvent) string
}

// ReceiveResult writes the files of a result to the paths that were recorded with it. It also
// downloads the -out-temp files that Config.Only selects. Errors are handled as in Receive.
func (r *Receiver) ReceiveResult(ctx context.Context, e *api.StreamEvent) (notes []note.Note, err error) {
	t := e.Result
	r.hasLargeValue = r.hasLargeValue || len(t.Result) > tasks.MaxValueBytes
	r.isOthers = t.Owner != "" && !r.Owns(t)
	if len(t.Outputs)+len(t.Temp)+len(t.TempDirs) == 0 && t.KeptChanges == nil {
		return nil, nil
	}

	if len(t.Temp)+len(t.TempDirs) > 0 && len(r.cfg.Only) == 0 {
		r.tally.LeftTemp = true
	}
	defer r.countResult(t, r.tally.Written)

	plan, err := r.planOf(e)
	if err != nil {
		return nil, err
	}
	if r.cfg.Job.JoblogRow != nil {
		plan.JoblogRow = r.cfg.Job.JoblogRow(e)
	}

	notes, err = r.deliver(ctx, t, plan)
	tempNotes, tempErr := r.deliverTemp(ctx, e)
	return r.repeats.filter(append(notes, tempNotes...)), cmp.Or(err, tempErr)
}

// Lacks reports whether the files of a result still have to be written to their destination. It is
// meant for a Receiver whose purpose is decide.CatchingUp.
func (r *Receiver) Lacks(e *api.StreamEvent) bool {
	return decide.CatchUp(func(decide.Fact) bool { return r.wasDeliveredHere(e) }).Action == decide.Write
}

func (r *Receiver) wasDeliveredHere(e *api.StreamEvent) bool {
	t := e.Result
	plan, err := r.planOf(e)
	if err != nil || hasProject(t) { // for a project, only the project directory matters
		return r.WasDelivered(t)
	}
	return r.ledger.DeliveredTo(idOf(t), newOutputs(r, t, plan).destination())
}

// countResult adds the files of t to the tally. Call it after the delivery, which replaces a tree
// in t.Outputs with its entries.
func (r *Receiver) countResult(t *api.TaskStatus, writtenBefore int) {
	for _, out := range slices.Concat(t.Outputs, t.Temp) {
		if out.Name == opaque.ResultName {
			r.hasLargeValue = true
		} else if out.Type != api.TypeDir {
			r.tally.Made.Add(out.FullName())
		}
	}

	if r.tally.Written > writtenBefore {
		r.countTask(t.ID)
	}
}

// countTask counts a task once, even if it has both results and a checkpoint.
func (r *Receiver) countTask(id tasks.ID) {
	if r.counted == nil {
		r.counted = map[tasks.ID]bool{}
	}
	r.counted[id] = true
	r.tally.Tasks = len(r.counted)
}

// Owns reports whether a task belongs to Job.User.
func (r *Receiver) Owns(t *api.TaskStatus) bool {
	from := ""
	if r.cfg.Job.Submitted != nil {
		from = r.cfg.Job.Submitted.From
	}
	return t.Owner != "" && r.cfg.Job.User.Owns(t.Owner, from)
}

// isOwnPlan returns the value of Plan.Own for t. It is always false for the Go API, so the
// restrictions on symbolic links (see place.go) apply to its files even for the user's own jobs.
func (r *Receiver) isOwnPlan(t *api.TaskStatus) bool {
	return r.cfg.Purpose != decide.Program && r.Owns(t)
}
