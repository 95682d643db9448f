// Package caches lists and clears the caches of this host and of other members, for scagent cache.
package caches

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Path is the route on a node's port. GET lists the node's cache, and DELETE clears it.
const Path = "/scagent/v1/cache"

const maxLabelLength = 200

// Service answers requests about caches. Its fields are constant.
type Service struct {
	Budget  *budget.Budget
	Conns   *reach.Connector
	Members func() []api.Member
	Submits bool // this node has the right to submit
	Log     *slog.Logger
}

// ServeHTTP lists or clears this host's cache for another member. The router has already checked
// that the member may submit jobs.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if membercall.RefuseBrowser(w, r) {
		return
	}

	clears := r.Method == http.MethodDelete
	cache := s.local(clears)
	if clears {
		sender, _ := s.Conns.Sender(r) // a node that has just joined may be unknown
		s.Log.Info("agent: cache cleared", logs.Quoted("by", cmp.Or(sender.Name, r.RemoteAddr)), "bytes", cache.Removed.Bytes)
	}

	membercall.Answer(w, cache)
}

// local describes this host's cache, after clearing it if clears is set. It leaves the host's id
// and name empty.
func (s *Service) local(clears bool) api.HostCache {
	var cache api.HostCache
	if clears {
		cache.Removed = sumOf(joinPrograms(s.Budget.Clear()))
	}

	kept := joinPrograms(s.Budget.Entries())
	cache.Kept = sumOf(kept)
	cache.BudgetBytes = s.Budget.Limit()

	slices.SortFunc(kept, func(a, b budget.Entry) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), b.LastUse.Compare(a.LastUse))
	})
	for _, e := range kept[:min(len(kept), api.MaxCacheEntries)] {
		cache.Entries = append(cache.Entries, api.CacheEntry{
			Kind:    string(e.Kind),
			Label:   phrase.Shorten(e.Label, maxLabelLength),
			Bytes:   e.Bytes,
			LastUse: api.TimeOf(e.LastUse),
			InUse:   e.InUse,
		})
	}
	return cache
}

// joinPrograms merges the entries for snapshot files (from -image mine) into one, since there are
// many of them.
func joinPrograms(entries []budget.Entry) (joined []budget.Entry) {
	all := budget.Entry{Kind: budget.Program}
	count := 0

	for _, e := range entries {
		if e.Kind != budget.Program {
			joined = append(joined, e)
			continue
		}

		count++
		all.Bytes += e.Bytes
		all.InUse = all.InUse || e.InUse && !e.Brief
		if e.LastUse.After(all.LastUse) {
			all.LastUse = e.LastUse
		}
	}

	if count == 0 {
		return joined
	}
	all.Label = fmt.Sprintf("%d %s for -image mine", count, phrase.Plural(count, "file", "files"))
	return append(joined, all)
}

func sumOf(entries []budget.Entry) api.CacheSum {
	sum := api.CacheSum{Count: len(entries)}
	for _, e := range entries {
		sum.Bytes += e.Bytes
	}
	return sum
}
