package session

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A script may start a session just after its submission, so a queued task gets some time to start.
const (
	startPatience = 5 * time.Second
	startInterval = 100 * time.Millisecond
)

// maxChoices is how many tasks the error for a job with several tasks lists.
const maxChoices = 10

// find returns the single task that id refers to, if a session can enter it. It uses the task's
// newest round, unless an exec request gives the id of a task whose directory was kept by
// -keep-failed.
func (s *Service) find(ctx context.Context, id tasks.ID, wish api.SessionRequest) (*api.TaskStatus, error) {
	deadline := time.Now().Add(startPatience)
	for {
		job, err := s.Jobs.Get(ctx, jobs.Job(id))
		if err != nil {
			return nil, err
		}

		if wish.Exec != nil && job.Retries != nil {
			if task, err := s.findKept(ctx, id); task != nil || err != nil {
				return task, err
			}
		}

		task, err := choose(id, &job, wish)
		mayStart := job.Queued > 0 && job.Running == 0
		if err == nil || !mayStart || time.Now().After(deadline) {
			return task, err
		}

		if !wake.Wait(ctx, time.After(startInterval)) {
			return nil, context.Cause(ctx)
		}
	}
}

// findKept returns the task with exactly this id if its work directory is still being kept, and nil
// otherwise.
func (s *Service) findKept(ctx context.Context, id tasks.ID) (*api.TaskStatus, error) {
	round, err := s.Jobs.Get(ctx, jobs.Ref{ID: id})
	if err != nil {
		return nil, err
	}

	for _, task := range round.Tasks {
		if task.ID == id && isStillKept(&task) {
			return &task, nil
		}
	}
	return nil, nil
}

func isStillKept(task *api.TaskStatus) bool {
	kept := time.Duration(task.Cause.OrZero().KeptSeconds) * time.Second
	return kept > 0 && task.FinishedAt != nil && time.Since(task.FinishedAt.Time) < kept
}

// choose returns the one task that id refers to in job, or an error that explains why a session
// can't enter it.
func choose(id tasks.ID, job *api.RunOverview, wish api.SessionRequest) (*api.TaskStatus, error) {
	hasOthers := id == job.Run && job.Count > 1
	if hasOthers || len(job.Tasks) != 1 {
		return nil, listChoices(job, wish)
	}

	task := &job.Tasks[0]
	switch {
	case canEnter(task, wish):
		return task, nil
	case task.State == tasks.StateQueued:
		return nil, refusal(api.CodeNotRunning, "task %s hasn't started yet; hint: see why with: scagent status %[1]s", task.ID)
	case task.State == tasks.StateFailed && wish.Exec != nil:
		return nil, notKept(task.ID, job)
	}
	return nil, ended(task.ID)
}

func canEnter(task *api.TaskStatus, wish api.SessionRequest) bool {
	wasKept := task.Cause.OrZero().KeptSeconds > 0
	return task.State == tasks.StateRunning || wasKept && wish.Exec != nil
}

// listChoices returns the error for a job that does not have exactly one task.
func listChoices(job *api.RunOverview, wish api.SessionRequest) error {
	var choices []string
	for _, task := range job.Tasks {
		if canEnter(&task, wish) {
			choices = append(choices, describe(&task))
		}
	}

	if len(choices) == 0 {
		if job.Failed > 0 && wish.Exec != nil {
			return notKept(job.Run, job)
		}
		return refusal(api.CodeNotRunning, "job %s has no running tasks; hint: see its state with: scagent status %[1]s", job.Run)
	}

	list := strings.Join(choices[:min(len(choices), maxChoices)], ", ")
	if len(choices) > maxChoices {
		list += fmt.Sprintf("; hint: see the rest with: scagent status %s", job.Run)
	}
	return refusal(api.CodeSeveralTasks, "the job has %d tasks; hint: use the ID of one of them: %s", job.Count, list)
}

func describe(task *api.TaskStatus) string {
	id := cmp.Or(task.Retry, task.ID)
	if task.Input == "" {
		return fmt.Sprintf("%s (%s on %s)", id, task.State, task.Worker)
	}
	return fmt.Sprintf("%s (%s, %s on %s)", id, phrase.Shorten(task.Input, 30), task.State, task.Worker)
}

func ended(task tasks.ID) *api.Error {
	return refusal(api.CodeNotRunning, "task %s has already finished; hint: see the result with: scagent status %[1]s", task)
}

// notKept returns the error for a failed task whose directory is gone. It suggests -keep-failed,
// unless a worker has already declined to keep the directory.
func notKept(id tasks.ID, job *api.RunOverview) *api.Error {
	for _, task := range job.Tasks {
		if why := task.Cause.OrZero().NotKept; why != "" {
			return refusal(api.CodeNotRunning, "the directory of task %s wasn't kept on %s: %s", task.ID, task.Worker, api.WhyNotKept(why))
		}
	}

	return refusal(api.CodeNotRunning, "%s isn't running, and no worker kept its directory; hint: run it again with: scagent retry -keep-failed 1h %[1]s", id)
}
