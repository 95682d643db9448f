package worker

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// fullDiskTexts are the operating systems' messages for a full disk, without their beginning, whose case varies. They
// are the only sign if a program removes its partial files before it fails.
var fullDiskTexts = [][]byte{
	[]byte("o space left on device"),
	[]byte("not enough space on the disk"),
}

func reportsFullDisk(text []byte) bool {
	return slices.ContainsFunc(fullDiskTexts, func(message []byte) bool { return bytes.Contains(text, message) })
}

// usesDisk reports whether t may have files on this worker. Small functions have none.
func usesDisk(t *tasks.Task) bool {
	return t.Kind != tasks.Function || t.Content != nil || t.Ship != ""
}

// callWithBudget calls the runner with the attempt registered in the disk budget, Config.Budget. If
// the attempt fails because the disk is full, it evicts cached data to free space, and records that
// in the outcome's Cause.
func (w *Worker) callWithBudget(ctx context.Context, a *attempt, at *runnerView, timeout time.Duration) tasks.Outcome {
	if w.cfg.Budget == nil || !usesDisk(a.task) {
		return w.callRunner(ctx, a, at, timeout)
	}

	// Don't tie an orphaned attempt to its job. A master that has restarted reports the end of a
	// job only to workers that got a new offer.
	var run budget.RunID
	if a.terms.Batch && !a.wasOrphaned.Load() {
		run = budget.RunID{Master: a.master, Run: a.run}
	}
	ctx, use := w.cfg.Budget.Begin(ctx, run)
	defer use.End()

	at.LackedSpace = func(o *tasks.Outcome) bool { return a.lackedSpace(o, use) }
	o := w.callRunner(ctx, a, at, timeout)
	if o.Code == tasks.OK || ctx.Err() != nil {
		return o
	}

	if lacked := a.lackedSpace(&o, use); lacked {
		cause := o.Cause.OrZero()
		cause.Code = tasks.CauseDiskFull
		if made := use.MakeRoom(); made && o.Fault != tasks.FaultFinal {
			cause.Code = tasks.CauseRoomMade
		}
		o.Cause = &cause
	}
	return o
}

// lackedSpace reports whether a full disk is the probable cause of a failure.
func (a *attempt) lackedSpace(o *tasks.Outcome, use *budget.Attempt) bool {
	if known := o.Cause.OrZero().Code; known != "" {
		return known == tasks.CauseDiskFull
	}
	return use.LackedSpace(a.sawFullDisk.Load() || reportsFullDisk([]byte(o.Text)))
}
