package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// The errors of this file explain why a host gets no answer about the jobs of the keepers. They state only what the
// host has seen.

// IncompleteHeader is set on a list that lacks the jobs of the keepers, because they have not answered.
const IncompleteHeader = "Scagent-Incomplete"

// WhyNoJobs returns one line on why the member pool has not answered, with the remedy. Problem alone may be empty
// then, or may be about a keeper that the others do not need.
func (k *Keepers) WhyNoJobs() string {
	leader := slices.IndexFunc(k.Keepers, func(h Keeper) bool { return h.State == KeeperLeader })
	switch {
	case leader >= 0 && k.Running:
		name := k.Keepers[leader].Name
		return fmt.Sprintf("%s leads the keepers, but its member pool has not answered this host; if that lasts, open the port after that of the agent on %s, see: scagent doctor", name, name)
	case leader >= 0 && !strings.HasPrefix(k.Problem, "the member pool"): // its start has not failed
		return fmt.Sprintf("%s leads the keepers, and is still loading their jobs; try again, or see: scagent keep", k.Keepers[leader].Name)
	case k.Problem != "":
		return k.Problem
	}
	return "the member pool has not answered this host; if that lasts, see: scagent doctor"
}

// IsAboutKeepers reports whether an agent has answered that a job is with the keepers, which do not answer.
func IsAboutKeepers(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == CodeOwnerAway && strings.Contains(e.Message, " with the keepers")
}

// checkAskKeepers returns an error if the pool has keepers, and this node has no right to ask them.
func (o *Owners) checkAskKeepers() error {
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
			names = append(names, tasks.Clean(m.Name))
		}
	}
	slices.Sort(names)

	keepers := "keepers"
	if len(names) > 0 {
		keepers += " (" + strings.Join(names, ", ") + ")"
	}
	return &Error{
		Code:    CodeWorkerToken,
		Status:  http.StatusForbidden,
		Message: "the pool has " + keepers + ", but a worker token does not let this host ask them; run this on a host with the whole secret",
	}
}

// awaitOwningPool waits for the member pool on behalf of a request about a task that it may own.
func (o *Owners) awaitOwningPool(ctx context.Context, id tasks.ID) error {
	if err := o.checkAskKeepers(); err != nil {
		return err
	}
	_, err := o.awaitPool(ctx)
	if err == nil {
		return nil
	}

	verb := "is"
	if pool, _ := PoolOf(o.Members()); pool.ID == "" { // the id of the task cannot be compared
		verb = "may be"
	}
	return &Error{CodeOwnerAway, fmt.Sprintf("task %s %s with the keepers: %v", id, verb, err), http.StatusServiceUnavailable}
}

// explainLostLeader replaces an error that names the member pool as a node that has gone. It keeps other errors.
func explainLostLeader(err error, r *http.Request, id tasks.ID) error {
	var e *Error
	if !errors.As(err, &e) || e.Status != http.StatusServiceUnavailable {
		return err
	}

	remedy := "try again"
	if r.Method != http.MethodGet {
		remedy = fmt.Sprintf("the request may have taken effect, see: scagent status %s", id)
	}
	return &Error{CodeOwnerAway, fmt.Sprintf("task %s is with the keepers, and their leader has stopped answering this host; %s", id, remedy), e.Status}
}

// findKeptID returns the id of the keepers that has an ending, if there is one. It asks the next leader too.
func (o *Owners) findKeptID(ctx context.Context, ending string) ([]tasks.ID, error) {
	if err := o.checkAskKeepers(); err != nil {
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
	return nil, &Error{CodeOwnerAway, fmt.Sprintf("%s may be with the keepers: %v", ending, err), http.StatusServiceUnavailable}
}

// errLeaderSilent says that a member pool has not answered a question about an id.
var errLeaderSilent = errors.New("their leader has stopped answering this host; try again")

// askForID returns the ids with an ending that the present members pool have.
func (o *Owners) askForID(ctx context.Context, ending string) (ids []tasks.ID, err error) {
	pools := o.presentPools()
	silent := len(pools) == 0 && o.hasKeepers()

	for _, pool := range pools {
		found, err := queryPool[FoundID](ctx, o, pool, "/v1/ids/"+ending)
		var answered *Error
		switch {
		case err == nil:
			ids = append(ids, found.ID)
		case errors.As(err, &answered) && answered.Code == CodeUnknownTask:
		case answered != nil && answered.Code == CodeSeveralIDs:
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
