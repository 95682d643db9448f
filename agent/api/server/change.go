package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// change changes a job, and answers with its summary. The id of a task stands for its job if that has no other task.
func (h *handler) change(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var c tasks.Change
	if err := h.decode(w, r, maxSmallBody, &c); err != nil {
		return err
	}

	run, err := h.runOf(id)
	if err != nil {
		return h.unknown(id, err)
	}
	if id != run.ID() && run.Several() {
		return schema.BadRequest("%s is one task of a job, and a change applies to all of them; give the id of the run, %s", id.Short(), run.ID())
	}

	if err := run.Change(r.Context(), c); err != nil {
		return err
	}

	s, err := h.summaryOfChanged(run)
	return answer(w, s, h.unknown(id, err))
}

// summaryOfChanged returns the summary of the job that a run begins, or else that of the run, which is a round.
func (h *handler) summaryOfChanged(run *master.Run) (schema.RunSummary, error) {
	if job := run.RetriedJob(); job != nil && job.First().ID() == run.ID() {
		return h.summaryOfJob(run.ID())
	}

	s, _, err := h.b.Overview(run.ID())
	return summaryOf(s), err
}
