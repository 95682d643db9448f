package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery/saved"
	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// These kinds of cache entries are written by this user's commands, so no agent knows about them.
const (
	savedKind    = "saved"
	snapshotKind = "snapshot"
)

// ownEntry is a cache entry that this user's commands wrote, with a function that deletes it.
type ownEntry struct {
	api.CacheEntry
	remove func() error
}

func ownFiles(e *cmdutil.Env) (entries []ownEntry) {
	for _, bin := range saved.List() {
		entry := api.CacheEntry{Kind: savedKind, Label: bin.Dir, Bytes: bin.Bytes(), LastUse: &api.Time{Time: bin.LastUse}}
		entries = append(entries, ownEntry{entry, bin.Remove})
	}

	for _, part := range mine.List(e.Getenv) {
		label := "-image mine: " + cmp.Or(part.Path, "incomplete")
		entry := api.CacheEntry{Kind: snapshotKind, Label: label, Bytes: part.Bytes, LastUse: &api.Time{Time: part.LastUse}}
		entries = append(entries, ownEntry{entry, func() error { return mine.Remove(part) }})
	}
	return entries
}

// addOwnFiles applies withOwnFiles to the host of the agent that cl is connected to, if that host
// is in hosts.
func (o *cacheOptions) addOwnFiles(ctx context.Context, e *cmdutil.Env, cl *client.Client, hosts []api.HostCache) ([]api.HostCache, error) {
	if len(ownFiles(e)) == 0 {
		return hosts, nil
	}

	self, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	for i := range hosts {
		if hosts[i].ID == self.ID {
			hosts[i] = o.withOwnFiles(e, hosts[i])
		}
	}
	return hosts, nil
}

// withOwnFiles adds the cache entries written by this user's commands to host. With -clear it
// deletes them instead, and adds them to host.Removed.
func (o *cacheOptions) withOwnFiles(e *cmdutil.Env, host api.HostCache) api.HostCache {
	for _, entry := range ownFiles(e) {
		sum := &host.Kept

		if o.request.Clear && entry.remove() == nil {
			sum = &host.Removed
		} else {
			host.Entries = append(host.Entries, entry.CacheEntry)
		}

		sum.Count++
		sum.Bytes += entry.Bytes
	}

	slices.SortStableFunc(host.Entries, func(a, b api.CacheEntry) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return host
}
