package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// In a pool with keepers, detached jobs belong to the keepers' node, a member named "pool" that
// runs on their leader (see package keeper). An agent forwards detached submissions to that node,
// and includes its jobs in lists. The keepers' node fetches a submission's files from the agent
// before it responds.

const (
	// poolPatience is how long a request waits for the next leader of the keepers.
	poolPatience = 8 * time.Second
	// poolTimeout is the timeout for a small request to the keepers' node, whose host may have
	// vanished without notice.
	poolTimeout = time.Second
	// poolListTimeout is the timeout for fetching a list from the keepers' node.
	poolListTimeout = 5 * time.Second
)

// awaitPool waits until the keepers' node responds, and returns its id. It returns "" if the pool
// has no keepers, and an error if they have no leader in time.
func (o *Owners) awaitPool(ctx context.Context) (node string, err error) {
	if o.Keeping == nil {
		return "", nil
	}

	settled := wake.Until(ctx, poolPatience/80, o.leaderPatience(), func() bool {
		pool, kept := o.poolOf(o.Members())
		if !kept {
			return true
		}
		if !pool.Status.Present() {
			return false
		}

		if err := o.get(ctx, pool.ID, "/v1/ready", poolTimeout, nil); err != nil {
			return false
		}
		node = pool.ID
		return true
	})

	if !settled {
		keepers := o.Keeping.Keepers(ctx)
		return "", errors.New(keepers.WhyNoJobs())
	}
	return node, nil
}

// get sends a GET request to node, and decodes the response into out unless out is nil. The timeout
// is extended for a distant node.
func (o *Owners) get(ctx context.Context, node, path string, timeout time.Duration, out any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout+o.travelTime(node))
	defer cancel()
	return o.Pool.Call(ctx, http.MethodGet, node, OwnedPrefix+path, nil, out)
}

// poolFor returns the id of the node that should store a new detached job, or "" for this node.
// That is the keepers' node if there are keepers. Otherwise, Owners.KeyOwner decides for a job with
// a key or a limit. o may be nil.
func (o *Owners) poolFor(ctx context.Context, options *api.OptionsSpec) (string, error) {
	if o == nil || options.Keep == api.KeepHere {
		return "", nil
	}

	// If another node forwarded the job, it has already searched for keepers.
	if o.AwaitSearch != nil && options.AppliesToPool() && senderOf(ctx) == nil {
		o.AwaitSearch(ctx, deadlineOf(ctx))
		if err := ctx.Err(); err != nil {
			return "", err
		}
	}

	pool, err := o.awaitPool(ctx)
	if err != nil {
		text := fmt.Sprintf("the job was not accepted: %v", err)
		if !options.HasLimits() { // only the keepers can count a limit
			text += "; hint: to store the job on this host instead, add -keep here"
		}
		return "", &api.Error{Code: api.CodeNoMajority, Message: text, Status: http.StatusServiceUnavailable}
	}

	switch {
	case pool != "":
		return pool, nil
	case (options.Key != "" || options.HasLimits()) && o.KeyOwner != nil:
		return o.KeyOwner(ctx, options.Key)
	}
	return "", nil
}

// TakesJobs reports whether node accepts jobs from this node, as the keepers' node does.
func (o *Owners) TakesJobs(ctx context.Context, node string) bool {
	return node != "" && o.get(ctx, node, "/v1/ready", poolTimeout, nil) == nil
}

// siblings returns the ids of the other copies of this program, from Owners.Siblings. o may be nil.
func (o *Owners) siblings() []string {
	if o == nil || o.Siblings == nil {
		return nil
	}
	return o.Siblings()
}

// replicas returns the ids from Owners.Replicas, without the copies on this host. o may be nil.
func (o *Owners) replicas() []string {
	if o == nil || o.Replicas == nil {
		return nil
	}

	siblings := o.siblings()
	return slices.DeleteFunc(o.Replicas(), func(node string) bool { return slices.Contains(siblings, node) })
}

// peers returns the ids of the program's other copies and replicas. o may be nil.
func (o *Owners) peers() []string { return append(o.siblings(), o.replicas()...) }

// peerOwns reports whether a task or run belongs to another copy or replica of the program.
func (o *Owners) peerOwns(id tasks.ID) bool {
	return slices.ContainsFunc(o.peers(), func(node string) bool { return strings.HasPrefix(node, id.Owner()) })
}

// submitToPool sends a submission to the keepers' node, whose id is pool. It turns an unsuccessful
// response into an error.
func (o *Owners) submitToPool(ctx context.Context, pool string, c call, body io.Reader) (*http.Response, error) {
	res, err := o.ask(ctx, o.Pool.Transport, pool, c.request(), body)
	if err != nil {
		return nil, &api.Error{Code: api.CodeNoMajority, Message: "the keepers' leader stopped responding, but may have stored the job; hint: check with: scagent tasks", Status: http.StatusServiceUnavailable}
	}
	return successOf(res, nil)
}

// poolOwns reports whether a task or run may belong to the keepers.
func (o *Owners) poolOwns(id tasks.ID) bool {
	members := o.Members()
	pool, kept := o.poolOf(members)
	if pool.ID == "" { // this node hasn't seen the keepers' node yet
		return kept && !slices.ContainsFunc(members, func(m membership.Member) bool { return strings.HasPrefix(m.ID, id.Owner()) })
	}
	return strings.HasPrefix(pool.ID, id.Owner())
}

// queryPool sends a GET request for path to the keepers' node with the id pool, and decodes the
// response.
func queryPool[T any](ctx context.Context, o *Owners, pool, path string) (answer T, err error) {
	err = o.get(ctx, pool, path, poolListTimeout, &answer)
	return answer, err
}

// askPools sends a GET request for path to the node of each set of keepers, and returns the
// successful responses.
func askPools[T any](ctx context.Context, o *Owners, path string) (answers []T) {
	for _, pool := range o.presentPools() {
		if answer, err := queryPool[T](ctx, o, pool, path); err == nil {
			answers = append(answers, answer)
		}
	}
	return answers
}

// listOfPool fetches a list from each set of keepers, from each other copy of this program and from
// the given replicas, and concatenates the results. If one of them doesn't respond, the list is
// marked as incomplete. If one rejects a parameter, that error is returned, because the list would
// otherwise silently lack its jobs.
func listOfPool[T any](ctx context.Context, o *Owners, replicas []string, path string, query url.Values) (all List[T], err error) {
	pools := o.presentPools()
	all.Incomplete = len(pools) == 0 && o.hasKeepers()

	nodes := slices.Concat(pools, o.siblings(), replicas)
	for _, r := range queryAll[[]T](ctx, o, nodes, path+"?"+query.Encode()) {
		if r.err != nil && api.ErrorOf(r.err).UnknownParameter != "" {
			return all, o.attribute(r.err, r.node)
		}

		switch {
		case r.err == nil:
			all.Items = append(all.Items, r.answer...)
		case slices.Contains(replicas, r.node):
			all.LacksReplica = true
		default:
			all.Incomplete = true
		}
	}
	return all, nil
}

// reply is the answer of one node to queryAll, or the reason why there is none.
type reply[T any] struct {
	node   string
	answer T
	err    error
}

// queryAll sends a GET request for path to all nodes at once, so that their timeouts don't add up.
func queryAll[T any](ctx context.Context, o *Owners, nodes []string, path string) []reply[T] {
	replies := make([]reply[T], len(nodes))

	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			answer, err := queryPool[T](ctx, o, node, path)
			replies[i] = reply[T]{node, answer, err}
		})
	}
	asking.Wait()
	return replies
}

// byAge sorts list by the age of its ids, oldest first. The ids may come from different nodes.
func byAge[T any](list []T, id func(*T) tasks.ID) []T {
	slices.SortFunc(list, func(a, b T) int { return id(&a).CompareAge(id(&b)) })
	return list
}
