package agent

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// A host remembers the keepers of its pool, because the member list lacks them after a restart until they are up. The
// host would otherwise keep jobs itself, and run a used key again. It forgets them when
//
//   - the member pool leaves, or is forced to leave,
//   - it was one of them, and learns that it has missed their end,
//   - all of them answer that they are no keepers any more, or
//   - it has another cluster name, or the secret of another pool.

const (
	// keeperMemoryFile is the file with the knownKeepers in the state directory.
	keeperMemoryFile    = "keepers.json"
	keeperMemoryVersion = 1

	// keeperMemoryInterval is the time between two updates without an event, which record a new secret.
	keeperMemoryInterval = time.Minute
	// keeperMemoryRetry is the time between two updates while a remembered host is alive and announces no replica.
	keeperMemoryRetry = time.Second
)

// knownKeepers is what a host remembers. The zero value means that the pool has no keepers.
type knownKeepers struct {
	Version int           `json:"version"`
	Cluster string        `json:"cluster"`
	Secrets []string      `json:"secrets"` // public ids of the secrets of the pool, see secret.Secret.Cluster
	Pool    string        `json:"pool"`    // the node id of the member pool
	Hosts   []keeper.Host `json:"hosts"`
}

// keeperMemory holds the knownKeepers of an agent.
type keeperMemory struct {
	a       *Agent
	path    string // empty: nothing is stored
	changed wake.Signal

	updating sync.Mutex   // is held during an update, and guards stored
	stored   knownKeepers // in the file

	mu    sync.Mutex // guards the fields below
	known knownKeepers
	ended string // the id of the last member pool that has left since the last update
}

// openKeeperMemory restores the keepers of the last start.
func (a *Agent) openKeeperMemory() *keeperMemory {
	m := &keeperMemory{a: a, changed: wake.New()}
	if a.cfg.Temporary {
		return m
	}

	m.path = a.home.Path(keeperMemoryFile)
	isStored := home.ReadJSON(m.path, &m.stored)
	if isStored && m.isOfThisPool(m.stored) {
		m.known = m.stored
	}
	return m
}

// secretIDs returns the ids of the secrets that this agent has or had.
func (m *keeperMemory) secretIDs() (ids []string) {
	for _, e := range m.a.access.Keys.History() {
		ids = append(ids, e.Secret.Cluster())
	}
	return ids
}

func (m *keeperMemory) isOfThisPool(k knownKeepers) bool {
	sharesSecret := slices.ContainsFunc(m.secretIDs(), func(id string) bool { return slices.Contains(k.Secrets, id) })
	return k.Version == keeperMemoryVersion && k.Cluster == m.a.cfg.Cluster && sharesSecret
}

func (m *keeperMemory) current() knownKeepers {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known
}

// hosts returns the remembered keepers. The caller must not change them.
func (m *keeperMemory) hosts() []keeper.Host { return m.current().Hosts }

// hasKeepers reports whether keepers are remembered.
func (m *keeperMemory) hasKeepers() bool { return len(m.hosts()) > 0 }

// notice asks for an update if a member that has changed concerns the keepers. It does not block.
func (m *keeperMemory) notice(member *membership.Member) {
	m.mu.Lock()
	defer m.mu.Unlock()

	isPool := member.Traits.Has(membership.Replicated)
	if member.ID == m.known.Pool && member.Status == membership.Left {
		m.ended = member.ID
	}
	if isPool || member.Traits.Has(membership.Keeper) || hasHost(m.known.Hosts, member.ID) {
		m.changed.Send()
	}
}

// watch updates the memory until ctx ends.
func (m *keeperMemory) watch(ctx context.Context) {
	for ctx.Err() == nil {
		var again <-chan time.Time
		unsettled := m.update(ctx)
		if unsettled {
			again = time.After(keeperMemoryRetry)
		} else if m.hasKeepers() {
			again = time.After(keeperMemoryInterval)
		}

		select {
		case <-m.changed:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// update brings the memory in line with the member list. It reports whether a host must be asked again.
func (m *keeperMemory) update(ctx context.Context) (unsettled bool) {
	members := m.a.pool.Members()
	before := m.current()
	if !slices.ContainsFunc(members, isPresentForKeepers) && before.Hosts != nil {
		keeping := m.a.keeper.StillKeeping(ctx, before.Hosts)
		unsettled = slices.ContainsFunc(keeping, func(h keeper.Host) bool { return m.a.isAlive(h.Node) })
		m.change(func(k *knownKeepers) {
			if k.Hosts != nil { // otherwise the user has removed them meanwhile
				k.Hosts = keeping
			}
		})
	}

	m.change(m.learn)
	return unsettled
}

// isPresentForKeepers reports whether a member shows that the pool has keepers now.
func isPresentForKeepers(m membership.Member) bool {
	return m.Status.Present() && (m.Traits.Has(membership.Replicated) || m.Traits.Has(membership.Keeper))
}

// learn applies the member list to k.
func (m *keeperMemory) learn(k *knownKeepers) {
	m.mu.Lock()
	ended := m.ended
	m.ended = ""
	m.mu.Unlock()

	if ended == k.Pool || !m.isOfThisPool(*k) {
		*k = knownKeepers{}
	}

	members := m.a.pool.Members()
	if pool, _ := server.PoolOf(members); pool.ID != "" {
		k.Pool = pool.ID
		announced := announcedKeepers(members)
		if pool.Status.Present() && len(announced) > 0 {
			k.Hosts = announced
		} else {
			k.Hosts = withHosts(k.Hosts, announced)
		}
	}

	k.Version = keeperMemoryVersion
	k.Cluster = m.a.cfg.Cluster
	k.Secrets = m.secretIDs()
}

// forget removes the keepers from the memory if a name or id means their member pool, and returns that member.
func (m *keeperMemory) forget(node string) (pool api.Member, ok bool) {
	m.change(func(k *knownKeepers) {
		ok = len(k.Hosts) > 0 && (node == keeper.Name || node == k.Pool)
		if ok {
			pool = m.a.directory.Member(&membership.Member{ID: k.Pool, Name: keeper.Name, Status: membership.Failed})
			k.Hosts = nil
		}
	})
	return pool, ok
}

// change edits the memory, and stores it if it differs from the file.
func (m *keeperMemory) change(edit func(*knownKeepers)) {
	m.updating.Lock()
	defer m.updating.Unlock()

	k := m.current()
	edit(&k)
	if len(k.Hosts) == 0 {
		k = knownKeepers{}
	}

	m.mu.Lock()
	m.known = k
	m.mu.Unlock()

	if m.path == "" || reflect.DeepEqual(k, m.stored) {
		return
	}
	if err := m.store(k); err != nil { // the next update tries again
		m.a.logger.Warn("agent: can't save the list of keepers for the next start", "file", m.path, "err", err)
		return
	}
	m.stored = k
}

func (m *keeperMemory) store(k knownKeepers) (err error) {
	if len(k.Hosts) == 0 {
		err = os.RemoveAll(m.path)
	} else {
		err = home.WriteJSON(m.path, k)
	}
	if err != nil {
		return err
	}
	return fsutil.SyncDir(filepath.Dir(m.path))
}

// announcedKeepers returns the members that say that they are keepers, also absent ones.
func announcedKeepers(members []membership.Member) (hosts []keeper.Host) {
	for _, m := range members {
		if m.Traits.Has(membership.Keeper) {
			hosts = append(hosts, keeper.Host{Node: m.ID, Name: m.Name})
		}
	}
	return hosts
}

func hasHost(hosts []keeper.Host, node string) bool {
	return slices.ContainsFunc(hosts, func(h keeper.Host) bool { return h.Node == node })
}

// withHosts returns a copy of hosts, followed by those of more that it lacks.
func withHosts(hosts, more []keeper.Host) []keeper.Host {
	hosts = slices.Clone(hosts)
	for _, h := range more {
		if !hasHost(hosts, h.Node) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}
