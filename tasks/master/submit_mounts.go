package master

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// The document of a worker does not list its directories. So the master asks the workers before it selects several of
// them for a task with mounts. A task for any one worker needs no question, because it moves on, see prepare_setupfailure.go.

// mountAnswerWait is how long the workers have to answer.
const mountAnswerWait = 3 * time.Second

// mountAnswers has, by id of each worker that was asked, why it cannot mount the directories of a task. The value is
// zero if it can, or has not answered.
type mountAnswers map[string]tasks.Mismatch

// excludes reports whether w has said no.
func (as mountAnswers) excludes(w *schedule.Worker) bool { return as[w.ID].Found() }

// steer keeps a task that is not bound from the workers that have said no.
func (as mountAnswers) steer(t *task) {
	for id, why := range as {
		if why.Found() {
			t.Avoid(id, schedule.Unable)
		}
	}
}

// unaskedLocked returns the matching workers that must be asked before the target of s is resolved.
func (ro *roster) unaskedLocked(s *tasks.Submission, c *schedule.Class, answers mountAnswers) []*schedule.Worker {
	if len(s.Task.Mounts) == 0 || ro.m.cfg.AskMounts == nil {
		return nil
	}

	selectsSeveral := s.Target.N > 1 || schedule.BindsTasks(s.Target) && len(s.Target.On) == 0
	if !selectsSeveral {
		return nil
	}

	return slices.DeleteFunc(ro.m.sched.Matching(c), func(w *schedule.Worker) bool {
		_, asked := answers[w.ID]
		return asked
	})
}

// askMountsLocked returns a pause in which workers are asked. It adds their replies to answers.
func (m *Master) askMountsLocked(workers []*schedule.Worker, mounts []tasks.Mount, answers mountAnswers) *pause {
	return &pause{wait: func(ctx context.Context) error { return m.askMounts(ctx, workers, mounts, answers) }}
}

// askMounts asks workers in parallel. It reads only their ids, which are constant.
func (m *Master) askMounts(ctx context.Context, workers []*schedule.Worker, mounts []tasks.Mount, answers mountAnswers) error {

	asking, cancel := context.WithTimeout(m.ctx, mountAnswerWait)
	defer cancel()

	replies := make(chan tasks.LeftOutWorker, len(workers))
	for _, w := range workers {
		id := w.ID
		answers[id] = tasks.Mismatch{}
		go func() { replies <- tasks.LeftOutWorker{ID: id, Reason: m.cfg.AskMounts(asking, id, mounts)} }()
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
