package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// cache lists the caches of hosts. With the method DELETE, it clears them first.
func (h *handler) cache(w http.ResponseWriter, r *http.Request) error {
	clears := r.Method == http.MethodDelete
	if err := noBody(r); err != nil && clears {
		return err
	}

	query := r.URL.Query()
	req := api.CacheRequest{All: isOn(query, "all", false), Clear: clears}
	if query.Has("on") {
		req.On = tasks.SplitNames(query.Get("on"))
	}
	if req.All && req.On != nil {
		return api.BadRequest("on and all can't be used together")
	}

	hosts, err := h.b.Caches(r.Context(), req)
	return answer(w, hosts, err)
}
