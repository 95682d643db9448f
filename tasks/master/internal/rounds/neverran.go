package rounds

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// HeirOfOutput returns the retry that should display the output of task as its own, because the
// retry never ran. This is the newest task at the same position, provided that all retries since
// task ended without running. If soFar is true, retries that haven't begun yet also qualify. It
// returns the zero ID if there is no such retry.
func (j *Job) HeirOfOutput(task tasks.ID, soFar bool) tasks.ID {
	in, n, found := j.find(task)
	if !found {
		return tasks.ID{}
	}

	ids := j.tasksAt(in.position(n))
	newest := j.newestAt(in.position(n))
	for _, id := range ids[slices.Index(ids, task)+1:] {
		r, err := j.source.Task(id)
		waits := soFar && r.State == tasks.StateQueued && len(r.Past) == 0
		if err != nil || !waits && !neverRan(&r) {
			break
		}
		if id == newest {
			return newest
		}
	}
	return tasks.ID{}
}

// neverRan reports whether a task has ended before the start of its program, and has no output.
func neverRan(r *tasks.Result) bool {
	hasOutput := len(r.Stdout)+len(r.Stderr) > 0 || r.StdoutCut+r.StderrCut > 0
	if !r.State.Final() || hasOutput {
		return false
	}

	// An attempt starts by fetching inputs and running the setup, so having an attempt doesn't
	// prove that the program ran. Functions, however, may run without a process.
	hadProcess := r.Signal != "" || r.MaxRSS > 0 || r.User+r.System > 0
	wasPreparing := r.State == tasks.StateCancelled && !hadProcess && !r.Kind.ReturnsValue()
	return r.Attempt == 0 || wasPreparing || r.Code == tasks.SetupFailed
}
