package jobs

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// maxCheckpointTries is how often fetch asks for a checkpoint that newer ones keep replacing.
const maxCheckpointTries = 5

// addCheckpoint adds the checkpoint of a task, if it has one.
func addCheckpoint(b *render.Fields, t *api.TaskStatus) {
	c := t.Checkpoint
	if c == nil {
		return
	}

	if hasCopy(*t) {
		b.Add("Checkpoint", fmt.Sprintf("saved %s ago by attempt %d on %s, after %s of running time (%d bytes)",
			secondsText(c.AgeSeconds), c.Attempt, c.Worker, secondsText(c.RunningSeconds), c.Size))
	}
	b.Add("Not saved", c.Problem)

	if canContinue(*t) {
		b.Add("Continue", "from the checkpoint, by: scagent retry "+t.ID.Short())
	}
}

// hasCopy reports whether a copy of the task's checkpoint is saved.
func hasCopy(t api.TaskStatus) bool { return t.Checkpoint != nil && t.Checkpoint.Blob != "" }

// canContinue reports whether t has ended, and a retry would start from its checkpoint.
func canContinue(t api.TaskStatus) bool { return t.State.Final() && hasCopy(t) }

// addCheckpoints adds lines about the checkpoints of the tasks of a run.
func addCheckpoints(b *render.Fields, run tasks.ID, list []api.TaskStatus) {
	saved := 0
	oldest := 0.0
	problem := ""
	for _, t := range list {
		if hasCopy(t) {
			saved++
			oldest = max(oldest, t.Checkpoint.AgeSeconds)
		}
		if t.Checkpoint.Problem != "" {
			problem = fmt.Sprintf("task %s: %s", t.ID.Short(), t.Checkpoint.Problem)
		}
	}

	if saved > 0 {
		b.Add("Checkpoints", fmt.Sprintf("of %d %s, the oldest saved %s ago", saved, tasks.Plural(saved, "task", "tasks"), secondsText(oldest)))
	}
	b.Add("Not saved", problem)

	if slices.ContainsFunc(list, canContinue) {
		b.Add("Continue", "from the checkpoints, by: scagent retry "+run.Short())
	}
}

func secondsText(seconds float64) string {
	return render.Duration(time.Duration(seconds * float64(time.Second)).Round(time.Second))
}

// fetchCheckpoints writes the checkpoints of a job or a task. It returns the exit status.
func (f *Fetcher) fetchCheckpoints(ctx context.Context, e *cmdutil.Env, id tasks.ID) int {
	saved, err := f.To.Client.Checkpoints(ctx, id)
	if cmdutil.LacksRoute(err) { // an older agent has none
		return cmdutil.ExitOK
	}
	if err != nil {
		return e.Fail(err)
	}

	saved = slices.DeleteFunc(saved, func(t api.TaskStatus) bool { return !hasCopy(t) })

	status := cmdutil.ExitOK
	for _, t := range saved {
		if err := f.fetchCheckpoint(ctx, e, t, len(saved) == 1); err != nil {
			status = e.Fail(fmt.Errorf("checkpoint of task %s: %w", t.ID.Short(), err))
		}
	}
	return status
}

// fetchCheckpoint writes the checkpoint of a task, or the one that has replaced it meanwhile. With tell it names its age.
func (f *Fetcher) fetchCheckpoint(ctx context.Context, e *cmdutil.Env, t api.TaskStatus, tell bool) error {
	for tries := 1; ; tries++ {
		before := f.To.Moved
		err := f.writeCheckpoint(ctx, e, t)
		if err == nil && tell && f.To.Moved > before {
			e.Inform("the checkpoint of task %s was saved %s ago", t.ID.Short(), secondsText(t.Checkpoint.AgeSeconds))
		}
		if !cmdutil.HasCode(err, api.CodeUnknownBlob) || tries == maxCheckpointTries {
			return err
		}

		now, err := f.To.Client.Checkpoints(ctx, t.ID)
		if err != nil || len(now) == 0 { // without one, the task has succeeded
			return err
		}
		t = now[0]
	}
}

// writeCheckpoint writes the files of a checkpoint as those of a task that is done, because they are whole.
func (f *Fetcher) writeCheckpoint(ctx context.Context, e *cmdutil.Env, t api.TaskStatus) error {
	c := t.Checkpoint
	files := &api.TaskStatus{
		ID:       t.ID,
		State:    tasks.StateDone,
		Worker:   c.Worker,
		WorkerID: t.WorkerID,
		Outputs:  []api.OutputStatus{{Name: ".", Type: api.TypeTree, Blob: c.Blob, Size: c.Size}},
	}
	if c.Place != "" {
		files.Origin = &tasks.Origin{Places: map[string]string{"": filepath.Clean(c.Place)}}
	}
	return f.Fetch(ctx, e, &api.StreamEvent{Index: t.Index, Result: files})
}
