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
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// A host remembers the keepers of its pool on disk, because after a restart, the member list lacks
// them until they are up. The host would otherwise store jobs itself, and could run a job whose key
// was already used. It forgets the keepers when
//
//   - their pool member leaves, or is forced to leave,
//   - it was one of them, and learns that they ended while it was away,
//   - all of them answer that they are no longer keepers, or
//   - it gets another cluster name, or the secret of another pool.

const (
	keeperMemoryVersion = 1

	// keeperMemoryInterval is the time between periodic updates, which make sure that a new secret
	// is recorded.
	keeperMemoryInterval = time.Minute
	// keeperMemoryRetry is the time between updates while a remembered keeper is alive but doesn't
	// announce itself as a keeper.
	keeperMemoryRetry = time.Second
)

// knownKeepers is what a host remembers about its pool's keepers. The zero value means that the
// pool has none.
type knownKeepers struct {
	Version int           `json:"version"`
	Cluster string        `json:"cluster"`
	Secrets []string      `json:"secrets"` // public ids of the secrets of the pool, see secret.Secret.Cluster
	Pool    string        `json:"pool"`    // the node ID of the keepers' pool member
	Hosts   []keeper.Host `json:"hosts"`
}

// keeperMemory keeps an agent's knownKeepers up to date, in memory and on disk.
type keeperMemory struct {
	a       *Agent
	path    string // empty if nothing is saved to disk
	changed wake.Signal

	updating sync.Mutex   // is held during an update, and guards stored
	stored   knownKeepers // what the file contains

	mu    sync.Mutex // guards the fields below
	known knownKeepers
	ended string // the ID of the keepers' pool member, if it has left since the last update
}

// openKeeperMemory loads the keepers that an earlier start of the agent has saved.
func (a *Agent) openKeeperMemory() *keeperMemory {
	m := &keeperMemory{a: a, changed: wake.New()}
	if a.cfg.Temporary {
		return m
	}

	m.path = a.home.Path(home.KeepersFile)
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

// notice schedules an update if the changed member is a keeper or their pool member. It does not
// block.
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

// isPresentForKeepers reports whether m is a present keeper or the keepers' pool member, which
// proves that the pool has keepers.
func isPresentForKeepers(m membership.Member) bool {
	return m.Status.Present() && (m.Traits.Has(membership.Replicated) || m.Traits.Has(membership.Keeper))
}

// learn updates k from the current member list.
func (m *keeperMemory) learn(k *knownKeepers) {
	m.mu.Lock()
	ended := m.ended
	m.ended = ""
	m.mu.Unlock()

	if ended == k.Pool || !m.isOfThisPool(*k) {
		*k = knownKeepers{}
	}

	members := m.a.pool.Members()
	if pool, _ := jobs.PoolOf(members); pool.ID != "" {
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

// forget clears the remembered keepers if node is the name or ID of their pool member. It then
// returns that member and true.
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

// announcedKeepers returns the members that announce themselves as keepers, including members that
// have failed or left.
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

// withHosts returns a copy of hosts, extended by the elements of more that aren't in it yet.
func withHosts(hosts, more []keeper.Host) []keeper.Host {
	hosts = slices.Clone(hosts)
	for _, h := range more {
		if !hasHost(hosts, h.Node) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}
