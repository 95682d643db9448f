package keeper

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// A pool has two sets of keepers if the second was chosen while the first was off. Each set has its
// own key, and therefore its own keepers' node. Their logs can't be merged, so both keep running
// until the user ends one.

// keeperSet is a group of keepers that share a key, and so replicate the same jobs.
type keeperSet struct {
	pool  string   // the id of this set's node
	names []string // the keepers that responded
	runs  bool     // this set's node is running
}

// setsOf groups hosts into sets of keepers, based on their statuses. The first set is the one that
// gets new jobs, matching jobs.PoolOf.
func setsOf(hosts []Host, statuses map[string]status) []keeperSet {
	byPool := map[string]keeperSet{}
	for _, h := range hosts {
		s := statuses[h.Node]
		if s.Pool == "" {
			continue
		}
		set := byPool[s.Pool]
		set.pool = s.Pool
		set.names = append(set.names, h.Name)
		set.runs = set.runs || s.Runs
		byPool[s.Pool] = set
	}

	return slices.SortedFunc(maps.Values(byPool), func(a, b keeperSet) int {
		switch {
		case a.runs == b.runs:
			return strings.Compare(a.pool, b.pool)
		case a.runs:
			return -1
		}
		return 1
	})
}

// chooseSet records the sets of keepers among hosts, and restricts the view to one of them. If this
// host is a keeper, it chooses its own set, so that the user can manage each set from one of its
// hosts.
func (v *view) chooseSet(hosts []Host, self string) {
	v.sets = setsOf(hosts, v.statuses)
	if len(v.sets) < 2 {
		return
	}

	chosen := v.statuses[self].Pool
	if chosen == "" {
		chosen = v.sets[0].pool
	}
	maps.DeleteFunc(v.statuses, func(_ string, s status) bool { return s.Pool != "" && s.Pool != chosen })
}

// setsProblem returns the problem if there are several sets, or "".
func (v *view) setsProblem() string {
	if len(v.sets) < 2 {
		return ""
	}

	var places []string
	for _, set := range v.sets {
		place := fmt.Sprintf("one on %s (its job IDs start with %.*s)", strings.Join(set.names, ", "), len(tasks.ID{}.Owner()), set.pool)
		if !set.runs {
			place = fmt.Sprintf("one on %s (not running, so its jobs aren't listed)", strings.Join(set.names, ", "))
		}
		places = append(places, place)
	}

	last := v.sets[len(v.sets)-1]
	remedy := fmt.Sprintf("note: new jobs go to the first set; hint: to end a set, wait for its jobs or cancel them, then run this on %s (first set) or %s (last set): scagent keep -none",
		v.sets[0].names[0], last.names[0])
	if !last.runs {
		remedy = fmt.Sprintf("hint: run scagent keep on %s, start the other keepers that it lists, then end that set there with: scagent keep -none", last.names[0])
	}
	return fmt.Sprintf("the pool has %d sets of keepers: %s; %s", len(v.sets), strings.Join(places, ", and "), remedy)
}

// addCopies adds to a report the problems that concern whole replicas: full disks, missing
// replicas, faults, other sets of keepers, and replicas that were set aside.
func (k *Keeper) addCopies(ctx context.Context, report *api.Keepers, v *view, hosts []Host) {
	if problem := v.fullProblem(hosts); problem != "" && !strings.Contains(report.Problem, lacksSpace) {
		report.Problem = strings.TrimPrefix(report.Problem+nextProblem+problem, nextProblem)
	}
	if problem := v.noCopyProblem(hosts); problem != "" {
		report.Problem = problem
	}
	if problem := v.faultProblem(hosts); problem != "" {
		report.Problem = problem
	}
	if problem := v.setsProblem(); problem != "" {
		report.Problem = strings.TrimSuffix(problem+nextProblem+report.Problem, nextProblem)
	}
	report.SetAside = k.collectAside(ctx, v)
}

// StillKeeping asks the given former keepers, and returns the hosts that may still be keepers. If a
// host no longer has a replica, the keepers that it remembers are asked in its place, because they
// may be its successors.
func (k *Keeper) StillKeeping(ctx context.Context, hosts []Host) (keeping []Host) {
	asked := map[string]bool{}
	for queue := slices.Clone(hosts); len(queue) > 0; queue = queue[1:] {
		h := queue[0]
		if asked[h.Node] {
			continue
		}
		asked[h.Node] = true

		if !k.cfg.Alive(h.Node) {
			keeping = append(keeping, h)
			continue
		}
		s := k.statusOf(ctx, h.Node, 0)
		if s.err != nil || s.HasCopy || s.Pool != "" {
			keeping = append(keeping, h)
			continue
		}
		queue = append(queue, s.Remembered...)
	}
	return keeping
}
