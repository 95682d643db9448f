package agent

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master"
)

// lookUp asks the master about a task or run that was submitted here.
func lookUp[T any](q *queue, id tasks.ID, ask func(*master.Master, tasks.ID) (T, error)) (found T, err error) {
	if err := q.running(); err != nil {
		return found, err
	}
	found, err = ask(q.master, id)
	return found, q.idle.Explain(id, err)
}

// Task returns the current state of a task that was submitted to this agent, including its result
// if it has ended. The error wraps tasks.ErrUnknown if there is no such task.
func (q *queue) Task(id tasks.ID) (tasks.Result, error) {
	return lookUp(q, id, (*master.Master).Task)
}

// Run returns a job that was submitted to this agent. The error wraps tasks.ErrUnknown if there is
// no such job.
func (q *queue) Run(id tasks.ID) (*master.Run, error) {
	return lookUp(q, id, (*master.Master).Run)
}

// Follow returns a Follower that streams the output and results of a job or task that was submitted
// to this agent. The caller must read from it and close it. The error wraps tasks.ErrUnknown for an
// unknown ID.
func (q *queue) Follow(id tasks.ID) (*master.Follower, error) {
	return lookUp(q, id, (*master.Master).Follow)
}

// AttemptOutput returns the stored output of one attempt of a task that was submitted to this
// agent. Attempts are numbered from 1. The error wraps tasks.ErrUnknown for an unknown task, and
// master.ErrNoAttempt for an unknown attempt.
func (q *queue) AttemptOutput(id tasks.ID, attempt uint32) ([]master.Event, error) {
	return lookUp(q, id, func(m *master.Master, id tasks.ID) ([]master.Event, error) { return m.AttemptOutput(id, attempt) })
}

// list calls one of the master's list methods. It returns nil unless the agent is running.
func list(q *queue, of func(*master.Master, tasks.ID, []tasks.State, int) []tasks.Result, id tasks.ID, states []tasks.State, limit int) []tasks.Result {
	if q.running() != nil {
		return nil
	}
	return of(q.master, taskid.OwnedBy(id, q.contents.Node), states, limit) // id may be from the keepers, if the previous page ended with their job
}

// Tasks lists up to limit tasks that were submitted to this agent, in order of submission. The list
// starts after the given ID, or at the beginning if that is zero. If states isn't empty, only tasks
// in those states are listed. The results lack output, values and files; use Task for those.
func (q *queue) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(q, (*master.Master).List, after, states, limit)
}
