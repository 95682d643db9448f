package worker

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker/internal/prefetch"
)

// Announce fetches the inputs of a task that a master will probably offer, if the worker would accept it. An empty spec
// withdraws the announcement.
func (w *Worker) Announce(l *wire.Link, id tasks.ID, spec []byte) {
	if len(spec) == 0 { // the id may identify a job that has ended
		w.endRun(budget.RunID{Master: l.Peer().Node, Run: id})
	}
	if w.inputs == nil {
		return
	}

	k := prefetch.Key{Node: l.Peer().Node, Task: id}
	if len(spec) == 0 {
		w.inputs.Withdraw(k)
		return
	}

	t, err := wire.DecodeTask(spec)
	if err != nil {
		return // the offer will be rejected with this error
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	if w.rejectsAllLocked() || w.unavailable || w.cfg.Runners[t.Kind] == nil {
		return
	}
	if err := w.cfg.Check(&t); err == nil {
		w.inputs.Want(k, prefetch.Announced, singleInputsOf(&t), func(c *tasks.Content) blob.Kin { return kinOf(&t, c) })
	}
}

// inputsOf returns the blobs that every attempt of t opens, in the order in which it opens them. It
// leaves out setups, images and shipped programs, since a worker that has already prepared them
// doesn't need their blobs.
func inputsOf(t *tasks.Task) (cs []tasks.Content) {
	add := func(c *tasks.Content) {
		if c != nil && c.Blob != "" && c.Size >= 0 {
			cs = append(cs, *c)
		}
	}

	add(t.Stdin)
	add(t.Tree)
	for i := range t.Inputs {
		add(&t.Inputs[i].Content)
	}
	if t.Ship == "" {
		add(t.Content)
	}
	return cs
}

// wantInputsLocked asks the prefetcher to download the inputs of a.
func (w *Worker) wantInputsLocked(a *attempt, u prefetch.Urgency) {
	if w.inputs == nil {
		return
	}

	if cs := singleInputsOf(a.task); len(cs) > 0 {
		a.wantsInputs = true
		w.inputs.Want(a.inputsKey(), u, cs, func(c *tasks.Content) blob.Kin { return kinOf(a.task, c) })
	}
}

// asksForInputs reports whether the runner of a first checks the disk space, and then calls
// fetchInputs through execution.Attempt.HasSpace.
func (a *attempt) asksForInputs() bool {
	isProgram := a.task.Kind == tasks.Command || a.task.Kind == tasks.File
	return isProgram && a.w.cfg.Budget != nil
}

// fetchInputs downloads the inputs of a running attempt in the background.
func (a *attempt) fetchInputs() {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	a.w.wantInputsLocked(a, prefetch.Running)
}

// forgetInputsLocked tells the prefetcher that the inputs of a are no longer needed, because a has
// ended or will not start.
func (w *Worker) forgetInputsLocked(a *attempt) {
	if a.wantsInputs {
		a.wantsInputs = false
		w.inputs.Forget(a.inputsKey())
	}
}

// forgetAnnouncedLocked forgets the announcements of a master or, if that is empty, of all masters.
func (w *Worker) forgetAnnouncedLocked(master string) {
	if w.inputs != nil {
		w.inputs.WithdrawAll(func(node string) bool { return master == "" || node == master })
	}
}

func (a *attempt) inputsKey() prefetch.Key { return prefetch.Key{Node: a.master, Task: a.key.Task} }
