package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// withID returns a Func that resolves the ID in the request's path and passes it to f.
func (h *handler) withID(f func(w http.ResponseWriter, r *http.Request, id tasks.ID) error) Func {
	return func(w http.ResponseWriter, r *http.Request) error {
		s := r.PathValue("id")
		id, err := h.jobs.FindID(r.Context(), s[:min(len(s), 80)])
		if err != nil {
			return err
		}
		return f(w, r, id)
	}
}

func (h *handler) findID(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	return answer(w, api.FoundID{ID: id}, nil)
}

// wantsJob reports whether the request has job=1, which asks about whole jobs rather than single
// runs.
func wantsJob(r *http.Request) bool { return isOn(r.URL.Query(), api.JobParameter, false) }

// refOf returns a reference to id, which includes the job's retries if the request has job=1.
func refOf(r *http.Request, id tasks.ID) jobs.Ref { return jobs.Ref{ID: id, Rounds: wantsJob(r)} }

func (h *handler) named(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	owner, err := api.ParseOwnerQuery(q)
	if err != nil {
		return err
	}

	list, err := h.jobs.Named(r.Context(), q.Get("name"), owner)
	return answerList(w, h.b, list, err)
}
