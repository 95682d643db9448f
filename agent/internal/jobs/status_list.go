package jobs

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master"
)

// The default and the maximum length of a list.
const (
	DefaultListed = 1000
	MaxListed     = 10_000
)

// List is a list of tasks or runs from this agent, the keepers and the program's copies and
// replicas, oldest first.
type List[T any] struct {
	Items        []T  // never nil
	Incomplete   bool // the keepers, or another copy of this program, haven't answered
	LacksReplica bool // a replica of this program hasn't answered
}

// Filter selects the elements of a list.
type Filter struct {
	Limit  int                // 0 means DefaultListed
	Owner  ownership.Identity // the zero value selects all owners
	Rounds bool               // each job is listed once, with its newest results

	// Empty fields select everything. A list of runs that has one of them implies Rounds.
	States   []tasks.State
	Function string
	Key      string
}

// query encodes the filter for a request to the keepers.
func (f Filter) query() url.Values {
	q := api.OwnerQuery(f.Owner)
	q.Set("limit", strconv.Itoa(f.limit()))
	if f.Rounds {
		q.Set(api.JobParameter, "1")
	}

	if len(f.States) > 0 {
		q.Set("state", strings.Join(each(f.States, func(s tasks.State) string { return string(s) }), ","))
	}
	if f.Function != "" {
		q.Set("function", f.Function)
	}
	if f.Key != "" {
		q.Set("key", f.Key)
	}
	return q
}

func (f Filter) limit() int { return cmp.Or(f.Limit, DefaultListed) }

func (f Filter) hasOwner() bool { return f.Owner.Owner != "" }

func (f Filter) hasLabel() bool { return f.Function != "" || f.Key != "" }

func (f Filter) ofMaster() master.Filter {
	return master.Filter{Owner: f.Owner, Key: f.Key, Function: f.Function}
}

// replicas returns the replicas of the program that may have jobs for the list. o may be nil.
func (f Filter) replicas(o *Owners) []string {
	if f.Owner.Node != "" { // a user's jobs from this host, which no replica stores
		return nil
	}
	return o.replicas()
}

// TaskFilter selects the elements of a list of tasks.
type TaskFilter struct {
	Filter
	Newest bool // return the last Limit tasks instead of the first
	After  tasks.ID
	Before tasks.ID // requires Newest, and can't be combined with After
}

// query encodes the filter for a request to the keepers.
func (f TaskFilter) query() url.Values {
	q := f.Filter.query()
	if f.Newest {
		q.Set("newest", "1")
	}
	if !f.After.IsZero() {
		q.Set("after", f.After.String())
	}
	if !f.Before.IsZero() {
		q.Set("before", f.Before.String())
	}
	return q
}

// listerFor validates f, and returns a Lister for this agent's jobs, restricted to the owner,
// function and key of f.
func (svc *Service) listerFor(f Filter) (Lister, error) {
	switch {
	case f.Limit < 0 || f.Limit > MaxListed:
		return nil, api.BadRequest("invalid limit %d: expected 1 to %d", f.Limit, MaxListed)
	case !f.hasOwner() && !f.hasLabel():
		return svc.backend, nil
	}
	return svc.backend.View(f.ofMaster()), nil
}

// List lists the most recent runs or jobs. If there are more than the limit, finished ones are left
// out first.
func (svc *Service) List(ctx context.Context, f Filter) (list List[api.RunSummary], err error) {
	lister, err := svc.listerFor(f)
	if err != nil {
		return list, err
	}

	owners := svc.cfg.Owners()
	if list, err = listOfPool[api.RunSummary](ctx, owners, f.replicas(owners), "/v1/runs", f.query()); err != nil {
		return list, err
	}

	limit := f.limit()
	all := append(svc.ownRuns(lister, f), list.Items...)
	all = byAge(all, func(s *api.RunSummary) tasks.ID { return s.Run })

	excess := len(all) - limit
	all = slices.DeleteFunc(all, func(s api.RunSummary) bool { // drop finished runs first
		if s.FinishedAt == nil || excess <= 0 {
			return false
		}
		excess--
		return true
	})

	list.Items = all[max(0, len(all)-limit):]
	return list, nil
}

// ownRuns lists the runs or jobs of this agent. The list is never nil.
func (svc *Service) ownRuns(lister Lister, f Filter) []api.RunSummary {
	list := []api.RunSummary{}
	switch {
	case len(f.States) > 0 || f.hasLabel():
		for _, id := range svc.backend.FindJobs(f.ofMaster(), f.States, f.limit()) {
			if s, err := svc.summaryOfJob(id); err == nil { // otherwise it was removed meanwhile
				list = append(list, s)
			}
		}
	case f.Rounds:
		list = append(list, svc.newestJobs(lister, f.limit())...)
	default:
		return each(lister.Runs(f.limit()), summaryOf)
	}

	if f.hasOwner() {
		svc.markScheduledRuns(list)
	}
	return list
}

// ListTasks lists tasks without their output.
func (svc *Service) ListTasks(ctx context.Context, f TaskFilter) (list List[api.TaskStatus], err error) {
	lister, err := svc.listerFor(f.Filter)
	if err != nil {
		return list, err
	}

	own := svc.ownTasks(lister, f)
	owners := svc.cfg.Owners()
	if list, err = listOfPool[api.TaskStatus](ctx, owners, f.replicas(owners), "/v1/tasks", f.query()); err != nil {
		return list, err
	}

	all := byAge(append(own, list.Items...), func(t *api.TaskStatus) tasks.ID { return t.ID })
	if f.Newest {
		list.Items = all[max(0, len(all)-f.limit()):]
	} else {
		list.Items = all[:min(len(all), f.limit())]
	}
	return list, nil
}

// ownTasks lists the tasks of this agent. The list is never nil.
func (svc *Service) ownTasks(lister Lister, f TaskFilter) []api.TaskStatus {
	list := func(states []tasks.State, n int) []tasks.Result {
		switch {
		case !f.Before.IsZero():
			return lister.TasksBefore(f.Before, states, n)
		case f.Newest:
			return lister.NewestTasks(f.After, states, n)
		}
		return lister.Tasks(f.After, states, n)
	}

	switch {
	case !f.Rounds:
		return each(list(f.States, f.limit()), briefOf)
	case f.After.IsZero() && f.Before.IsZero():
		return svc.newestResults(f.limit(), func(n int) []tasks.Result { return list(f.States, n) })
	}
	return svc.pageOfJobs(f.States, f.limit(), list)
}
