package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// With keepers, detached jobs belong to the member pool, see package keeper. An agent forwards their submissions to
// it, and adds its jobs to lists. The member pool fetches the contents of a submission from that agent before it answers.

const (
	// poolPatience is how long a request waits for the next leader of the keepers.
	poolPatience = 8 * time.Second
	// poolTimeout bounds a question to the member pool, whose host may be gone without a word.
	poolTimeout = time.Second
	// poolListTimeout bounds a list of the member pool.
	poolListTimeout = 5 * time.Second
)

// awaitPool returns the id of the member pool as soon as it answers, or "" if the pool has no keepers.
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

// get asks a node, and decodes the answer unless out is nil. The distance of the node extends the timeout.
func (o *Owners) get(ctx context.Context, node, path string, timeout time.Duration, out any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout+o.travelTime(node))
	defer cancel()
	return o.Pool.Call(ctx, http.MethodGet, node, OwnedPrefix+path, nil, out)
}

// poolFor returns the id of the member pool if a new detached job belongs to it, else that of Owners.KeyOwner, or "". o may be nil.
func (o *Owners) poolFor(ctx context.Context, options *schema.OptionsSpec) (string, error) {
	if o == nil || options.Keep == schema.KeepHere {
		return "", nil
	}

	// A node that has passed a job on has searched already.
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
		return "", &schema.Error{Code: schema.CodeNoMajority, Message: text, Status: http.StatusServiceUnavailable}
	}

	switch {
	case pool != "":
		return pool, o.checkLeaderReads(pool, options)
	case (options.Key != "" || options.HasLimits()) && o.KeyOwner != nil:
		return o.KeyOwner(ctx, options.Key)
	}
	return "", nil
}

// TakesJobs reports whether a member accepts the jobs of this node, as the member pool does.
func (o *Owners) TakesJobs(ctx context.Context, node string) bool {
	return node != "" && o.get(ctx, node, "/v1/ready", poolTimeout, nil) == nil
}

// siblings returns Owners.Siblings. o may be nil.
func (o *Owners) siblings() []string {
	if o == nil || o.Siblings == nil {
		return nil
	}
	return o.Siblings()
}

// submitToPool sends a submission to the member pool, and returns the answer if it is a success.
func (o *Owners) submitToPool(ctx context.Context, pool string, c call, body io.Reader) (*http.Response, error) {
	res, err := o.ask(ctx, o.Pool.Transport, pool, c.request(), body)
	if err != nil {
		return nil, &schema.Error{Code: schema.CodeNoMajority, Message: "the keepers' leader stopped responding, but may have stored the job; hint: check with: scagent tasks", Status: http.StatusServiceUnavailable}
	}
	return successOf(res, nil)
}

// poolOwns reports whether a task or run may belong to the member pool.
func (o *Owners) poolOwns(id tasks.ID) bool {
	members := o.Members()
	pool, kept := o.poolOf(members)
	if pool.ID == "" { // this node has not met it yet
		return kept && !slices.ContainsFunc(members, func(m membership.Member) bool { return strings.HasPrefix(m.ID, id.Owner()) })
	}
	return strings.HasPrefix(pool.ID, id.Owner())
}

// queryPool gets a path of a member pool.
func queryPool[T any](ctx context.Context, o *Owners, pool, path string) (answer T, err error) {
	err = o.get(ctx, pool, path, poolListTimeout, &answer)
	return answer, err
}

// askPools returns the answer of each member pool that has one.
func askPools[T any](ctx context.Context, o *Owners, path string) (answers []T) {
	for _, pool := range o.presentPools() {
		if answer, err := queryPool[T](ctx, o, pool, path); err == nil {
			answers = append(answers, answer)
		}
	}
	return answers
}

// listOfPool joins the lists of each member pool and sibling. The list is incomplete if one does not answer. If they reject a
// parameter that is not optional, that is the error, because the list would silently lack their jobs.
func listOfPool[T any](ctx context.Context, o *Owners, path string, query url.Values) (all List[T], err error) {
	pools := o.presentPools()
	all.Incomplete = len(pools) == 0 && o.hasKeepers()

	for _, pool := range append(pools, o.siblings()...) {
		list, err := queryList[T](ctx, o, pool, path, query)
		if schema.UnknownParameter(err) != "" {
			return all, o.attribute(err, pool)
		}

		all.Incomplete = all.Incomplete || err != nil
		all.Items = append(all.Items, list...)
	}
	return all, nil
}

// optionalParameters only refine a list. Older keepers list runs in place of jobs, and know an owner only by its present name.
var optionalParameters = []string{schema.JobParameter, schema.OwnerHostsParameter, schema.OwnerNodeParameter}

// queryList gets a list of a member pool, without the optional parameters that it rejects.
func queryList[T any](ctx context.Context, o *Owners, pool, path string, query url.Values) ([]T, error) {
	query = maps.Clone(query)
	for {
		list, err := queryPool[[]T](ctx, o, pool, path+"?"+query.Encode())

		rejected := schema.UnknownParameter(err)
		if !query.Has(rejected) || !slices.Contains(optionalParameters, rejected) {
			return list, err
		}
		query.Del(rejected)
	}
}

// byAge sorts a list with ids of several nodes, the oldest first.
func byAge[T any](list []T, id func(*T) tasks.ID) []T {
	slices.SortFunc(list, func(a, b T) int { return id(&a).CompareAge(id(&b)) })
	return list
}
