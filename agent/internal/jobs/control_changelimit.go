package jobs

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
)

// ChangeLimit changes a limit in all of owner's jobs: on this agent, on the keepers, and on the
// other copies of the same program. If owner is zero, it defaults to the caller. See
// master.Master.ChangeLimit for details.
func (svc *Service) ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (none api.ChangedJobs, _ error) {
	if limit == (tasks.Limit{}) {
		return none, api.BadRequest("the limit is missing: expected NAME=N or NAME=N/DURATION")
	}
	if err := (tasks.Change{Limit: limit}).Validate(); err != nil {
		return none, err
	}

	if owner.Owner == "" {
		owner.Owner = CallerOf(ctx)
	}

	// The other nodes come first, so that nothing changes if the keepers refuse.
	elsewhere, err := svc.cfg.Owners().changeLimit(ctx, owner, limit)
	if err != nil {
		return none, err
	}

	here, err := svc.backend.ChangeLimit(ctx, owner, limit)
	return api.ChangedJobs{Changed: elsewhere + here}, err
}

// changeLimit sends the change to the keepers and to the other copies of a program, and returns
// how many jobs they have changed. o may be nil.
func (o *Owners) changeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (changed int, _ error) {
	if o == nil {
		return 0, nil
	}

	if o.AwaitSearch != nil { // otherwise an agent that has just started would miss the keepers' jobs
		o.AwaitSearch(ctx, deadlineOf(ctx))
	}
	if _, err := o.awaitPool(ctx); err != nil {
		return 0, &api.Error{Code: api.CodeNoMajority, Message: fmt.Sprintf("the limit wasn't changed: %v", err), Status: http.StatusServiceUnavailable}
	}

	c := call{route: "POST /v1/limits/change", query: api.OwnerQuery(owner), body: api.LimitChange{Limit: limit}}
	for _, node := range append(o.presentPools(), o.siblings()...) {
		req := c.request()
		res, err := o.ask(ctx, o.Pool.Transport, node, req, bytes.NewReader(req.Body))
		if err != nil {
			text := "an agent that stores your jobs stopped responding, so some may still have the old limit; hint: try again"
			return 0, &api.Error{Code: api.CodeOwnerAway, Message: text, Status: http.StatusServiceUnavailable}
		}

		answer, err := decodeAnswer[api.ChangedJobs](successOf(res, nil))
		if err != nil {
			return 0, err
		}
		changed += answer.Value.Changed
	}
	return changed, nil
}
