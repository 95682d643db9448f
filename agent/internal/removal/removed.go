package removal

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// removedHosts returns the hosts that were removed and not let in again, by id.
func (r *Remover) removedHosts() map[string]knownMember {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.state.Removed)
}

// HasRemoved reports whether any host is shut out.
func (r *Remover) HasRemoved() bool { return len(r.removedHosts()) > 0 }

// WasRemoved reports whether a removal has shut a node out.
func (r *Remover) WasRemoved(id string) bool {
	_, removed := r.removedHosts()[id]
	return removed
}

// RemovedOwner returns the name of the removed host to which a task was submitted.
func (r *Remover) RemovedOwner(task tasks.ID) (name string, removed bool) {
	for id, m := range r.removedHosts() {
		if strings.HasPrefix(id, task.Owner()) {
			return m.Name, true
		}
	}
	return "", false
}

// findRemoved returns the previously removed host with the given name or id. It finds nothing if
// the name belongs to a current member.
func (r *Remover) findRemoved(members []api.KnownHost, name string) (api.KnownHost, bool) {
	removed := r.removedHosts()
	if m, ok := removed[name]; ok {
		return m.removedHost(name), true
	}
	if slices.ContainsFunc(members, func(h api.KnownHost) bool { return h.ID == name || h.Name == name }) {
		return api.KnownHost{}, false
	}

	for id, m := range removed {
		if m.Name == name {
			return m.removedHost(id), true
		}
	}
	return api.KnownHost{}, false
}

// RemovedAt reports whether the host at an address was removed, and returns its name. It identifies
// the host by the key of the node there. If no node responds, it compares the address with the
// removed hosts' last addresses.
func (r *Remover) RemovedAt(ctx context.Context, at netip.AddrPort) (name string, ok bool) {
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

// keyHolderAt returns the node id in the certificate presented at an address, or "". It aborts the
// handshake, so the id is unverified and only good for diagnostics.
func (r *Remover) keyHolderAt(ctx context.Context, at netip.AddrPort) (id string) {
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
