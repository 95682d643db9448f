package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery/saved"
)

// savedKind is the kind of the files that this user's commands have saved. No agent knows them.
const savedKind = "saved"

// addSavedFiles adds them to the host of the agent, if that is among the selected ones.
func (o *cacheOptions) addSavedFiles(ctx context.Context, cl *client.Client, hosts []api.HostCache) ([]api.HostCache, error) {
	if len(saved.List()) == 0 {
		return hosts, nil
	}

	self, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	for i := range hosts {
		if hosts[i].ID == self.ID {
			hosts[i] = o.withSavedFiles(hosts[i])
		}
	}
	return hosts, nil
}

// withSavedFiles lists or clears the saved files.
func (o *cacheOptions) withSavedFiles(host api.HostCache) api.HostCache {
	for _, bin := range saved.List() {
		bytes := bin.Bytes()
		sum := &host.Kept

		if o.request.Clear && bin.Remove() == nil {
			sum = &host.Removed
		} else {
			host.Entries = append(host.Entries, api.CacheEntry{Kind: savedKind, Label: bin.Dir, Bytes: bytes, LastUse: &api.Time{Time: bin.LastUse}})
		}

		sum.Count++
		sum.Bytes += bytes
	}

	slices.SortStableFunc(host.Entries, func(a, b api.CacheEntry) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return host
}
