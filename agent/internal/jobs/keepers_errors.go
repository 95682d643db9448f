package jobs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// CheckAskKeepers returns an error if the pool has keepers, and this node has no right to ask them.
func (o *Owners) CheckAskKeepers() error {
	if o == nil || o.MayAsk() == nil {
		return nil
	}
	members := o.Members()
	if _, kept := o.poolOf(members); !kept {
		return nil
	}

	var names []string
	for _, m := range members {
		if m.Traits.Has(membership.Keeper) {
			names = append(names, phrase.Clean(m.Name))
		}
	}
	slices.Sort(names)

	keepers := "keepers"
	if len(names) > 0 {
		keepers += " (" + strings.Join(names, ", ") + ")"
	}
	return &api.Error{
		Code:    api.CodeWorkerToken,
		Status:  http.StatusForbidden,
		Message: "the pool has " + keepers + ", but this host can't query them with a worker token; hint: run this on a host with the full secret",
	}
}

// awaitOwningPool waits until the keepers' node responds, for a request about a task that it may
// own. Its error mentions that task.
func (o *Owners) awaitOwningPool(ctx context.Context, id tasks.ID) error {
	if err := o.CheckAskKeepers(); err != nil {
		return err
	}
	_, err := o.awaitPool(ctx)
	if err == nil {
		return nil
	}

	verb := "is"
	if pool, _ := PoolOf(o.Members()); pool.ID == "" { // without the node's id, we can't tell whether it owns the task
		verb = "may be"
	}
	return &api.Error{
		Code:        api.CodeOwnerAway,
		Message:     fmt.Sprintf("task %s %s with the keepers: %v", id, verb, err),
		Status:      http.StatusServiceUnavailable,
		WithKeepers: true,
	}
}

// explainLostLeader rewrites an error saying that the keepers' node is unavailable, so that it
// speaks of the keepers' leader instead. Other errors are returned unchanged.
func explainLostLeader(err error, method string, id tasks.ID) error {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Status != http.StatusServiceUnavailable {
		return err
	}

	remedy := "hint: try again"
	if method != http.MethodGet {
		remedy = fmt.Sprintf("hint: check whether the request took effect with: scagent status %s", id)
	}
	return &api.Error{
		Code:        api.CodeOwnerAway,
		Message:     fmt.Sprintf("task %s is with the keepers, whose leader stopped responding; %s", id, remedy),
		Status:      e.Status,
		WithKeepers: true,
	}
}

// findKeptID asks the keepers for the task or run id that ends in ending, if there is one. If their
// leader doesn't respond, it asks the next leader.
func (o *Owners) findKeptID(ctx context.Context, ending string) ([]tasks.ID, error) {
	if err := o.CheckAskKeepers(); err != nil {
		return nil, err
	}

	var err error
	for range 2 {
		if _, err = o.awaitPool(ctx); err != nil {
			break
		}

		var ids []tasks.ID
		if ids, err = o.askForID(ctx, ending); !errors.Is(err, errLeaderSilent) {
			return ids, err
		}
	}
	return nil, &api.Error{
		Code:        api.CodeOwnerAway,
		Message:     fmt.Sprintf("%s may be with the keepers: %v", ending, err),
		Status:      http.StatusServiceUnavailable,
		WithKeepers: true,
	}
}

// errLeaderSilent means that the keepers' node didn't respond to the lookup of an id.
var errLeaderSilent = errors.New("their leader stopped responding; hint: try again")

// askForID asks the node of each reachable set of keepers for an id that ends in ending, and
// returns the ids found.
func (o *Owners) askForID(ctx context.Context, ending string) (ids []tasks.ID, err error) {
	pools := o.presentPools()
	silent := len(pools) == 0 && o.hasKeepers()

	for _, pool := range pools {
		found, err := queryPool[api.FoundID](ctx, o, pool, "/v1/ids/"+ending)
		answered, isAnswered := errors.AsType[*api.Error](err)
		switch {
		case err == nil:
			ids = append(ids, found.ID)
		case isAnswered && answered.Code == api.CodeUnknownTask:
		case answered != nil && answered.Code == api.CodeSeveralIDs:
			return nil, err
		default:
			silent = true
		}
	}

	if silent && len(ids) == 0 {
		return nil, errLeaderSilent
	}
	return ids, nil
}

// hasKeepers reports whether the pool has keepers, which may be away. o may be nil.
func (o *Owners) hasKeepers() bool {
	if o == nil || o.Keeping == nil {
		return false
	}
	_, kept := o.poolOf(o.Members())
	return kept
}
