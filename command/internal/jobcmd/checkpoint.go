package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// addCheckpoint adds the checkpoint of a task, if it has one.
func addCheckpoint(b *render.Fields, t *api.TaskStatus) {
	c := t.Checkpoint
	if c == nil {
		return
	}

	if delivery.HasCheckpoint(*t) {
		b.Add("Checkpoint", fmt.Sprintf("saved %s ago by attempt %d on %s, after running for %s (%d bytes)",
			secondsText(c.AgeSeconds), c.Attempt, c.Worker, secondsText(c.RunningSeconds), c.Size))
	}
	b.Add("Not saved", c.Problem)

	if canContinue(*t) {
		b.Add("Continue", "from the checkpoint with: scagent retry "+t.ID.Short())
	}
}

// canContinue reports whether t has ended, and a retry would start from its checkpoint.
func canContinue(t api.TaskStatus) bool { return t.State.Final() && delivery.HasCheckpoint(t) }

// addCheckpoints adds lines about the checkpoints of the tasks of a run.
func addCheckpoints(b *render.Fields, run tasks.ID, list []api.TaskStatus) {
	saved := 0
	oldest := 0.0
	problem := ""
	for _, t := range list {
		if delivery.HasCheckpoint(t) {
			saved++
			oldest = max(oldest, t.Checkpoint.AgeSeconds)
		}
		if t.Checkpoint.Problem != "" {
			problem = fmt.Sprintf("task %s: %s", t.ID.Short(), t.Checkpoint.Problem)
		}
	}

	if saved > 0 {
		b.Add("Checkpoints", fmt.Sprintf("for %d %s, the oldest saved %s ago", saved, phrase.Plural(saved, "task", "tasks"), secondsText(oldest)))
	}
	b.Add("Not saved", problem)

	if slices.ContainsFunc(list, canContinue) {
		b.Add("Continue", "from the checkpoints with: scagent retry "+run.Short())
	}
}

func secondsText(seconds float64) string {
	return render.Duration(time.Duration(seconds * float64(time.Second)).Round(time.Second))
}

// writeCheckpoints downloads the checkpoints of the job or task.
func (f *fetchRun) writeCheckpoints(ctx context.Context) {
	err := f.WriteCheckpoints(ctx, func(c delivery.FetchedCheckpoint) {
		noteCheckpoint(f.env, c)
		if c.Err != nil {
			f.status = f.env.Fail(c.Err)
		}
	})
	if err != nil {
		f.status = f.env.Fail(err)
	}
}

// noteCheckpoint prints the warnings about a downloaded checkpoint. If it is the job's only
// checkpoint, it also prints its age.
func noteCheckpoint(e *cmdutil.Env, c delivery.FetchedCheckpoint) {
	t := c.Task
	for _, n := range c.Notes {
		e.Warn("task %s: %s", t.ID.Short(), printable.Text(n.Text))
	}

	if c.Moved > 0 && c.IsOnly {
		e.Note("the checkpoint of task %s was saved %s ago", t.ID.Short(), secondsText(t.Checkpoint.AgeSeconds))
	}
}
