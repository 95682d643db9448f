package server

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

func (h *handler) run(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	if consumer, err := tasks.ParseID(r.Header.Get(jobs.ConsumerHeader)); err == nil {
		h.jobs.AddConsumer(id, consumer)
	}

	overview, err := h.jobs.Get(r.Context(), refOf(r, id))
	return answer(w, overview, err)
}

func (h *handler) task(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	results, err := h.jobs.Results(r.Context(), refOf(r, id))
	if err != nil || results.Task != nil {
		return answer(w, results.Task, err)
	}

	writeRun(w, results)
	return nil
}

// writeRun answers with a RunStatus. It writes one task at a time, because the kept output
// of many tasks is large.
func writeRun(w http.ResponseWriter, results jobs.Results) {
	head, _ := json.Marshal(api.RunStatus{Run: results.Run, Several: results.Several, Tasks: []api.TaskStatus{}}) // cannot fail for these fields
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusOK)

	e := encoder(w)
	w.Write(head[:len(head)-len("]}")]) // errors: the client is gone
	first := true
	for status := range results.Tasks {
		if !first {
			io.WriteString(w, ",")
		}
		first = false
		if err := e.Encode(status); err != nil {
			return
		}
	}
	io.WriteString(w, "]}\n")
}

func (h *handler) checkpoints(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	list, err := h.jobs.Checkpoints(r.Context(), id)
	return answer(w, list, err)
}

func (h *handler) setupLogs(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	logs, err := h.jobs.SetupLogs(r.Context(), id)
	return answer(w, logs, err)
}

func (h *handler) cancel(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.CancelRequest
	if err := h.decodeOptional(w, r, &req); err != nil {
		return err
	}

	if req.Queued {
		if req.Reason != "" {
			return api.BadRequest("reason and queued can't be used together, because queued doesn't stop running tasks")
		}
		dropped, err := h.jobs.Drop(r.Context(), refOf(r, id))
		return answer(w, dropped, err)
	}

	reasons := []tasks.StopReason{tasks.StopCancel, tasks.StopInterrupt, tasks.StopKill}
	i := slices.IndexFunc(reasons, func(s tasks.StopReason) bool { return s.String() == cmp.Or(req.Reason, "cancel") })
	if i < 0 {
		return api.BadRequest("invalid reason %.80q: expected cancel, interrupt or kill", req.Reason)
	}

	cancel := h.jobs.Cancel
	if req.UnlessDetached {
		cancel = h.jobs.CancelUnlessDetached
	}

	stopped, err := cancel(r.Context(), refOf(r, id), reasons[i])
	return answer(w, stopped, err)
}

func (h *handler) change(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var c tasks.Change
	if err := h.decode(w, r, maxSmallBody, &c); err != nil {
		return err
	}

	if c.Detach { // the client of the job may have many files to send
		http.NewResponseController(w).SetWriteDeadline(time.Time{})
	}

	summary, err := h.jobs.Change(r.Context(), id, c)
	return answer(w, summary, err)
}

func (h *handler) changeLimit(r *http.Request, req api.LimitChange) (any, error) {
	owner, err := api.ParseOwnerQuery(r.URL.Query())
	if err != nil {
		return nil, err
	}
	return h.jobs.ChangeLimit(r.Context(), owner, req.Limit)
}

func (h *handler) file(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	hash := r.PathValue("hash")
	f, err := h.jobs.OpenOwnFile(r.Context(), id, hash)
	if err != nil {
		return err
	}
	serveBlob(w, r, hash, f)
	return nil
}

// keptResultOr returns a Func that speeds up the download of a project's results from the keepers.
// If the request has api.ProjectFileHeader, this agent serves the result itself, and fetches
// only the files that it doesn't already have. If it can't, the Func calls next.
func (h *handler) keptResultOr(next Func) Func {
	return func(w http.ResponseWriter, r *http.Request) error {
		name, nameErr := url.PathUnescape(r.Header.Get(api.ProjectFileHeader))
		id, idErr := tasks.ParseID(r.PathValue("id"))
		if name == "" || nameErr != nil || idErr != nil {
			return next(w, r)
		}

		hash := r.PathValue("hash")
		f := h.jobs.OpenKeptResult(r.Context(), id, hash, name)
		if f == nil {
			return next(w, r)
		}
		serveBlob(w, r, hash, f)
		return nil
	}
}

func (h *handler) dropFiles(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	if err := noBody(r); err != nil {
		return err
	}

	if isOn(r.URL.Query(), api.FetchedParameter, false) {
		kept, err := h.jobs.DropFetched(r.Context(), refOf(r, id))
		return answer(w, kept, err)
	}
	return answer(w, struct{}{}, h.jobs.DropFiles(r.Context(), refOf(r, id)))
}

func (h *handler) receipt(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var receipt api.Receipt
	if err := h.decode(w, r, maxTaskBody, &receipt); err != nil {
		return err
	}

	kept, err := h.jobs.Receipt(r.Context(), refOf(r, id), receipt)
	return answer(w, kept, err)
}
