package delivery

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks"
)

// A receipt tells the agent that files were delivered, so that it may delete its copies. If no
// receipt is sent, or sending fails, the agent keeps the files as long as their job.

// receiptTaker is a Source that takes receipts.
type receiptTaker interface {
	SendReceipt(ctx context.Context, id tasks.ID, r api.Receipt) (keptFor tasks.ID, err error)
}

// receiptTimeout limits how long sending the receipt for one task may take.
const receiptTimeout = 2 * time.Second

// needsTaskReceipt reports whether to send a receipt for t once its files are written. That applies
// to a task of a foreground job whose files the agent stores.
func (r *Receiver) needsTaskReceipt(t *api.TaskStatus) bool {
	isDetached := r.cfg.Followed.IsDetached
	switch {
	case r.cfg.Purpose != decide.Following, isDetached != nil && isDetached():
		return false
	case keptChangesOf(t) != nil: // the agent would delete the kept changes too
		return false
	case len(t.Temp) > 0: // a later job that uses the -out-temp files needs the others too
		return false
	}
	return slices.ContainsFunc(t.Outputs, func(f api.OutputStatus) bool { return f.Blob != "" })
}

func (r *Receiver) queueTaskReceipt(ctx context.Context, task tasks.ID) {
	agent, takesReceipts := r.cfg.Agent.(receiptTaker)
	if !takesReceipts {
		return
	}

	r.ledger.Record(ledger.Delivery{Then: func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), receiptTimeout)
		defer cancel()
		agent.SendReceipt(ctx, task, api.Receipt{})
	}})
}

// sendRunReceipt sends a receipt for a whole job, if the job has ended and all of its files were
// written.
func (r *Receiver) sendRunReceipt(ctx context.Context, run *api.RunSummary) {
	agent, takesReceipts := r.cfg.Agent.(receiptTaker)
	job := r.cfg.Job.Submitted
	isWholeRun := len(r.cfg.Only) == 0 && (r.cfg.Job.ID == job.Run || !job.Several)
	projectLacksChanges := r.tally.ProjectTasks > 0 && r.cfg.DirIsChosen

	switch {
	case !takesReceipts, !isWholeRun, run.FinishedAt == nil:
	case r.hasLargeValue, projectLacksChanges:
	case r.tally.LeftTemp: // a later job that uses the -out-temp files needs the others too
	default:
		agent.SendReceipt(ctx, job.Run, api.Receipt{OtherUser: r.isOthers})
	}
}
