package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// parseID parses an id. It also accepts the last letters of an id that the agent knows.
func (h *handler) parseID(ctx context.Context, s string) (tasks.ID, error) {
	if id, err := tasks.ParseID(s); err == nil {
		return id, nil
	}

	e, err := tasks.ParseEnding(s)
	if err != nil {
		return tasks.ID{}, err
	}

	ids, err := h.b.FindID(e)
	if err != nil {
		return tasks.ID{}, err
	}

	if o := h.o.Owners(); o != nil && len(ids) == 0 {
		ids, err = o.findKeptID(ctx, e.String())
	} else { // an id of this agent needs no keepers
		for _, kept := range askPools[schema.FoundID](ctx, o, "/v1/ids/"+e.String()) {
			ids = append(ids, kept.ID)
		}
	}

	switch {
	case err != nil:
		return tasks.ID{}, err
	case len(ids) == 0:
		return tasks.ID{}, &schema.Error{Code: schema.CodeUnknownTask, Message: fmt.Sprintf("this agent knows no task or run whose id ends in %q; for one of another agent, give the whole id", e), Status: http.StatusNotFound}
	case len(ids) > 1:
		return tasks.ID{}, &schema.Error{Code: schema.CodeSeveralIDs, Message: fmt.Sprintf("several ids end in %q; give more letters of one of these: %s", e, strings.Join(each(ids, tasks.ID.String), ", ")), Status: http.StatusConflict}
	}
	return ids[0], nil
}

// withID returns the Func for a route with an id in its path.
func (h *handler) withID(f func(w http.ResponseWriter, r *http.Request, id tasks.ID) error) Func {
	return func(w http.ResponseWriter, r *http.Request) error {
		s := r.PathValue("id")
		id, err := h.parseID(r.Context(), s[:min(len(s), 80)])
		if err != nil {
			return err
		}
		return f(w, r, id)
	}
}

func (h *handler) findID(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	return answer(w, schema.FoundID{ID: id}, nil)
}

// ownerName returns the name of the node to which a task was submitted, or the beginning of
// its id if no member matches.
func ownerName(members []schema.Member, id tasks.ID) string {
	for _, m := range members {
		if strings.HasPrefix(m.ID, id.Owner()) && m.Name != "" {
			return tasks.Clean(m.Name)
		}
	}
	return id.Owner()
}
