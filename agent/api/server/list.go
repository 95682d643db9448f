package server

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

func (h *handler) runs(w http.ResponseWriter, r *http.Request) error {
	f, err := readFilter(r.URL.Query())
	if err != nil {
		return err
	}

	list, err := h.jobs.List(r.Context(), f)
	return answerList(w, h.b, list, err)
}

func (h *handler) list(w http.ResponseWriter, r *http.Request) error {
	f, err := h.readTaskFilter(r)
	if err != nil {
		return err
	}

	list, err := h.jobs.ListTasks(r.Context(), f)
	return answerList(w, h.b, list, err)
}

// answerList sends a list if err is nil, and returns err. It sets IncompleteHeader if the jobs of
// the keepers, or of a copy or replica of the program, are missing.
func answerList[T any](w http.ResponseWriter, b Backend, list jobs.List[T], err error) error {
	// The lists of an agent that isn't running are empty, which a client would take for the truth.
	if err == nil && !b.Ready() {
		return errNotUp
	}

	switch {
	case err != nil:
	case list.Incomplete:
		w.Header().Set(api.IncompleteHeader, "keepers")
	case list.LacksReplica:
		w.Header().Set(api.IncompleteHeader, api.MissingReplicas)
	}
	return answer(w, list.Items, err)
}

// readFilter reads the parameters that all lists have.
func readFilter(q url.Values) (f jobs.Filter, err error) {
	if v := q.Get("state"); v != "" {
		known := []tasks.State{tasks.StateQueued, tasks.StateRunning, tasks.StateDone, tasks.StateFailed, tasks.StateCancelled, tasks.StateLost}
		for word := range strings.SplitSeq(v, ",") {
			if !slices.Contains(known, tasks.State(word)) {
				return f, api.BadRequest("invalid state %.80q: expected any of queued, running, done, failed, cancelled, lost", word)
			}
			f.States = append(f.States, tasks.State(word))
		}
	}

	if v := q.Get("limit"); v != "" {
		f.Limit, err = strconv.Atoi(v)
		if err != nil || f.Limit < 1 || f.Limit > jobs.MaxListed {
			return f, api.BadRequest("invalid limit %.80q: expected 1 to %d", v, jobs.MaxListed)
		}
	}

	if f.Owner, err = api.ParseOwnerQuery(q); err != nil {
		return f, err
	}

	f.Function = q.Get("function")
	f.Key = q.Get("key")
	f.Rounds = isOn(q, api.JobParameter, false)
	return f, nil
}

// readTaskFilter reads the parameters of a list of tasks.
func (h *handler) readTaskFilter(r *http.Request) (f jobs.TaskFilter, err error) {
	q := r.URL.Query()
	if f.Filter, err = readFilter(q); err != nil {
		return f, err
	}
	f.Newest = isOn(q, "newest", false)

	if v := q.Get("after"); v != "" {
		if f.After, err = h.jobs.FindID(r.Context(), v); err != nil {
			return f, err
		}
	}
	if v := q.Get("before"); v != "" {
		if !f.Newest || q.Has("after") {
			return f, api.BadRequest("before requires newest=1, and can't be used with after")
		}
		f.Before, err = h.jobs.FindID(r.Context(), v)
	}
	return f, err
}
