package jobs

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// FindID parses a task or run id. It also accepts just the last few characters of an id that this
// agent, the keepers or the program's copies and replicas know.
func (svc *Service) FindID(ctx context.Context, s string) (tasks.ID, error) {
	if id, err := tasks.ParseID(s); err == nil {
		return id, nil
	}

	e, err := tasks.ParseEnding(s)
	if err != nil {
		return tasks.ID{}, err
	}

	ids, err := svc.backend.FindID(e)
	if err != nil {
		return tasks.ID{}, err
	}

	o := svc.cfg.Owners()
	if len(ids) == 0 {
		for _, r := range queryAll[api.FoundID](ctx, o, o.peers(), "/v1/ids/"+e.String()) {
			if r.err == nil {
				ids = append(ids, r.answer.ID)
			}
		}
	}

	if o != nil && len(ids) == 0 {
		ids, err = o.findKeptID(ctx, e.String())
	} else { // with a match, don't wait for the keepers to elect a leader
		for _, kept := range askPools[api.FoundID](ctx, o, "/v1/ids/"+e.String()) {
			ids = append(ids, kept.ID)
		}
	}

	switch {
	case err != nil:
		return tasks.ID{}, err
	case len(ids) == 0:
		return tasks.ID{}, &api.Error{Code: api.CodeUnknownTask, Message: fmt.Sprintf("no job matches %q; hint: if it was submitted on another host, use its full ID", e), Status: http.StatusNotFound}
	case len(ids) > 1:
		return tasks.ID{}, &api.Error{Code: api.CodeSeveralIDs, Message: fmt.Sprintf("several IDs end in %q; hint: use one of: %s", e, strings.Join(each(ids, tasks.ID.String), ", ")), Status: http.StatusConflict}
	}
	return ids[0], nil
}

// ownerName returns the name of the node to which a task was submitted, or the beginning of
// its id if no member matches.
func ownerName(members []api.Member, id tasks.ID) string {
	for _, m := range members {
		if strings.HasPrefix(m.ID, id.Owner()) && m.Name != "" {
			return phrase.Clean(m.Name)
		}
	}
	return id.Owner()
}
