package delivery

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/ownership"
)

// Job describes a stored job, whose results say where their files belong.
type Job struct {
	ID        tasks.ID       // of the job, or of one task
	Submitted *api.Submitted // may be nil for a Fetch of decide.Program

	User       ownership.Identity // who receives the results
	IsFromHere bool               // it was submitted on this host, so its paths apply here

	// JoblogRow returns Plan.JoblogRow. It may be nil.
	JoblogRow func(*api.StreamEvent) string
}

// ReceiveResult is Receive for the places that a result names. It also brings the selected files of -out-temp.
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

// Lacks reports whether a receiver that is decide.CatchingUp must write the files of a result.
func (r *Receiver) Lacks(e *api.StreamEvent) bool {
	return decide.CatchUp(func(decide.Fact) bool { return r.wasDeliveredHere(e) }).Action == decide.Write
}

func (r *Receiver) wasDeliveredHere(e *api.StreamEvent) bool {
	t := e.Result
	plan, err := r.planOf(e)
	if err != nil || hasProject(t) { // a project has only one destination that counts
		return r.WasDelivered(t)
	}
	return r.ledger.DeliveredTo(idOf(t), newOutputs(r, t, plan).destination())
}

// countResult is called when the files of a tree have replaced it in t.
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

// isOwnPlan returns Plan.Own. The files of a program follow no link out of its directory.
func (r *Receiver) isOwnPlan(t *api.TaskStatus) bool {
	return r.cfg.Purpose != decide.Program && r.Owns(t)
}
