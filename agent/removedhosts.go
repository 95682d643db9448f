package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// removedHosts returns the hosts that were removed and not let in again, by id.
func (r *removals) removedHosts() map[string]knownMember {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.state.Removed)
}

// wasRemoved reports whether a removal has shut a node out.
func (a *Agent) wasRemoved(id string) bool {
	if a.host != nil { // the member pool
		return a.host.wasRemoved(id)
	}
	_, removed := a.removals.removedHosts()[id]
	return removed
}

// dismiss kills the attempts that run on removed hosts, before their connections are closed.
func (a *Agent) dismiss(ids []string) {
	for _, id := range ids {
		a.master.Dismiss(id)
		if pool := a.parts.PoolMaster.Load(); pool != nil {
			pool.Dismiss(id)
		}
	}
}

// expel takes a removed host off the list of members, and ends the tasks that only it may run. It also stops the tasks
// that the host has sent to this worker.
func (a *Agent) expel(id string) {
	a.pool.Expel(id)
	a.master.Expel(id)
	if a.worker != nil {
		a.worker.Expel(id)
	}
}

// removedOwner returns the name of the removed host to which a task was submitted.
func (a *Agent) removedOwner(task tasks.ID) (name string, removed bool) {
	if a.host != nil { // the member pool
		return a.host.removedOwner(task)
	}

	for id, m := range a.removals.removedHosts() {
		if strings.HasPrefix(id, task.Owner()) {
			return m.Name, true
		}
	}
	return "", false
}

// removedAt returns the name of the removed host at an address. The key of the node there decides. If no node
// answers, the last addresses of the removed hosts decide.
func (r *removals) removedAt(ctx context.Context, at netip.AddrPort) (name string, ok bool) {
	removed := r.removedHosts()
	if len(removed) == 0 {
		return "", false
	}

	if id := r.keyHolderAt(ctx, at); id != "" {
		m, ok := removed[id]
		return m.Name, ok
	}
	for _, m := range removed {
		if slices.Contains(m.Addrs, at) {
			return m.Name, true
		}
	}
	return "", false
}

// keyHolderAt returns the id in the certificate of the node at an address, or "". It breaks off the handshake, so
// the id is not proved, and serves only for a diagnosis.
func (r *removals) keyHolderAt(ctx context.Context, at netip.AddrPort) (id string) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout/2)
	defer cancel()

	config := r.conns.Keys.KeyOnlyClient("")
	config.VerifyConnection = func(cs tls.ConnectionState) error {
		id, _ = secret.KeyHolder(&cs) // empty after an error
		return errors.New("only the certificate is needed")
	}
	if conn, err := r.conns.Port.DialAs(ctx, port.SortHTTP, at.String(), config); err == nil {
		conn.Close()
	}
	return id
}
