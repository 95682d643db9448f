package caches

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/internal/fleet"
	"github.com/scagent/scagent/agent/internal/membercall"
)

const (
	hostsAtOnce    = 32
	answerTimeout  = 5 * time.Minute // removing large images is slow
	maxAnswerBytes = 2 << 20

	// maxEntriesOfAllHosts limits the total number of entries returned for a large pool. Each host
	// gets an equal share.
	maxEntriesOfAllHosts = 20 * api.MaxCacheEntries
)

// OfHosts returns the caches of the selected hosts, ordered by name.
func (s *Service) OfHosts(ctx context.Context, r api.CacheRequest) ([]api.HostCache, error) {
	hosts, err := s.selectHosts(r)
	if err != nil {
		return nil, err
	}

	hasOthers := slices.ContainsFunc(hosts, func(m api.Member) bool { return !m.Self })
	if hasOthers && !s.Submits {
		return nil, api.ErrWorkerToken
	}

	caches := make([]api.HostCache, len(hosts))
	var requests errgroup.Group
	requests.SetLimit(hostsAtOnce)
	for i, host := range hosts {
		requests.Go(func() error {
			caches[i] = s.ofHost(ctx, host, r.Clear, maxEntriesOfAllHosts/len(hosts))
			return ctx.Err()
		})
	}
	return caches, requests.Wait()
}

// selectHosts returns the members that r selects.
func (s *Service) selectHosts(r api.CacheRequest) ([]api.Member, error) {
	hosts := fleet.Hosts(s.Conns.Pool, s.Members())
	if len(r.On) > 0 {
		return fleet.Named(hosts, r.On)
	}
	return slices.DeleteFunc(hosts, func(m api.Member) bool { return !r.All && !m.Self }), nil
}

// ofHost returns the cache of one host, with at most maxEntries entries. A failure is reported in
// the result's Error field.
func (s *Service) ofHost(ctx context.Context, host api.Member, clears bool, maxEntries int) api.HostCache {
	cache, err := s.request(ctx, host, clears)
	if err != nil {
		cache = api.HostCache{Error: err.Error()}
	}

	cache.ID = host.ID
	cache.Name = host.Name
	cache.Entries = append([]api.CacheEntry{}, cache.Entries[:min(len(cache.Entries), maxEntries)]...)
	return cache
}

func (s *Service) request(ctx context.Context, host api.Member, clears bool) (cache api.HostCache, err error) {
	if host.Self {
		return s.local(clears), nil
	}

	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	ctx, stop := s.Conns.WhilePresent(ctx, host.ID)
	defer stop()

	call := membercall.Call{Method: http.MethodGet, Node: host.ID, Path: Path, Header: http.Header{}, MaxAnswerBytes: maxAnswerBytes}
	call.Header.Set(server.AskerHeader, s.Conns.ID)
	if clears {
		call.Method = http.MethodDelete
	}

	switch err = call.Do(ctx, s.Conns.Client, &cache); {
	case errors.As(err, new(*membercall.UnreachedError)):
		s.Log.Debug("agent: request for a cache failed", "id", host.ID, "err", err)
		return cache, fleet.ErrAbsent
	case errors.As(err, new(*membercall.StatusError)):
		return cache, fmt.Errorf("%w; hint: find the cause with: scagent doctor", err)
	}
	return cache, err
}
