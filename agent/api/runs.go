package api

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// readLimit returns the maximum length of a list of tasks or runs.
func readLimit(q url.Values) (int, error) {
	v := q.Get("limit")
	if v == "" {
		return defaultListed, nil
	}
	limit, err := strconv.Atoi(v)
	if err != nil || limit < 1 || limit > maxListed {
		return 0, badRequest("limit is %.80q; want 1 to %d", v, maxListed)
	}
	return limit, nil
}

func (h *handler) runs(w http.ResponseWriter, r *http.Request) error {
	limit, err := readLimit(r.URL.Query())
	if err != nil {
		return err
	}
	kept, _ := askPool[[]RunSummary](r.Context(), h.o.Owners(), "/v1/runs?limit="+strconv.Itoa(limit))
	all := byAge(append(each(h.b.Runs(limit), summaryOf), kept...), func(s *RunSummary) tasks.ID { return s.Run })
	excess := len(all) - limit
	all = slices.DeleteFunc(all, func(s RunSummary) bool { // ended runs make room first
		if s.FinishedAt == nil || excess <= 0 {
			return false
		}
		excess--
		return true
	})
	return answer(w, all[max(0, len(all)-limit):], nil)
}

func (h *handler) run(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	s, rs, err := h.b.Overview(id)
	if err != nil {
		return h.unknown(id, err)
	}
	return answer(w, RunOverview{RunSummary: summaryOf(s), Tasks: each(rs, briefOf)}, nil)
}

func summaryOf(s master.Summary) RunSummary {
	out := RunSummary{
		Run: s.Run, From: s.From, Name: s.Name, Command: s.Line, Several: s.Several, Growing: s.Growing, Interrupted: s.Interrupted, Stopping: s.Stopping, Count: s.Tasks(),
		Queued: s.Queued, Running: s.Running, Done: s.Done, Failed: s.Failed, Cancelled: s.Cancelled, Lost: s.Lost,
		Waits: s.Waits, QueuedAt: timeOf(s.QueuedAt), StartedAt: timeOf(s.StartedAt), FinishedAt: timeOf(s.FinishedAt),
	}
	if s.Only != nil {
		t := BriefOf(s.Only)
		out.Task = &t
	}
	return out
}
