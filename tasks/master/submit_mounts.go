package master

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/schedule"
)

// Workers don't publish which directories they have. So before the master selects several workers
// for a task with mounts, it asks them. A task for any single worker needs no such question,
// because it moves to another worker if the mount fails (prepare_setupfailure.go).

// mountAnswerWait is how long the workers have to answer.
// A worker that does not answer in time is not excluded.
const mountAnswerWait = 3 * time.Second

// mountAnswers maps the id of each worker that was asked to the reason why it can't mount a task's
// directories. The value is zero if the worker can, or didn't answer.
type mountAnswers map[string]tasks.Mismatch

// excludes reports whether w answered that it can't mount the directories.
func (as mountAnswers) excludes(w *schedule.Worker) bool { return as[w.ID].Found() }

// steer makes the unbound task t avoid the workers that can't mount its directories.
func (as mountAnswers) steer(t *task) {
	for id, why := range as {
		if why.Found() {
			t.Avoid(id, schedule.Unable)
		}
	}
}

// mountQuestion asks a worker whether it can mount a task's directories, and returns the reason if
// it can't.
type mountQuestion func(ctx context.Context, node string) tasks.Mismatch

// questionFor returns the question to ask the matching workers before the target of s is resolved,
// or nil if none is needed.
func (m *Master) questionFor(s *tasks.Submission, isDryRun bool) mountQuestion {
	if isDryRun && project.RequiresPath(&s.Task) && m.cfg.AskProjectPath != nil {
		t := s.Task
		return func(ctx context.Context, node string) tasks.Mismatch { return m.cfg.AskProjectPath(ctx, node, &t) }
	}

	mounts := s.Task.Mounts
	selectsSeveral := s.Target.N > 1 || schedule.BindsTasks(s.Target) && len(s.Target.On) == 0
	if len(mounts) == 0 || m.cfg.AskMounts == nil || !selectsSeveral {
		return nil
	}
	return func(ctx context.Context, node string) tasks.Mismatch { return m.cfg.AskMounts(ctx, node, mounts) }
}

// unaskedLocked returns the workers that match c and haven't been asked yet. It returns nil if
// question is nil.
func (ro *roster) unaskedLocked(question mountQuestion, c *schedule.Class, answers mountAnswers) []*schedule.Worker {
	if question == nil {
		return nil
	}

	return slices.DeleteFunc(ro.m.sched.Matching(c), func(w *schedule.Worker) bool {
		_, asked := answers[w.ID]
		return asked
	})
}

// askMountsLocked returns a pause in which workers are asked. It adds their replies to answers.
func (m *Master) askMountsLocked(workers []*schedule.Worker, question mountQuestion, answers mountAnswers) *pause {
	return &pause{wait: func(ctx context.Context) error { return m.askMounts(ctx, workers, question, answers) }}
}

// askMounts asks workers in parallel. It reads only their ids, which are constant.
func (m *Master) askMounts(ctx context.Context, workers []*schedule.Worker, question mountQuestion, answers mountAnswers) error {
	asking, cancel := context.WithTimeout(m.ctx, mountAnswerWait)
	defer cancel()

	replies := make(chan tasks.LeftOutWorker, len(workers))
	for _, w := range workers {
		id := w.ID
		answers[id] = tasks.Mismatch{}
		go func() { replies <- tasks.LeftOutWorker{ID: id, Reason: question(asking, id)} }()
	}

	for range workers {
		select {
		case reply := <-replies:
			answers[reply.ID] = reply.Reason
		case <-asking.Done():
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
