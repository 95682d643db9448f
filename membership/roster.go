package membership

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// leaveWindow is the longest time between a node's leave message and memberlist's report that the
// node is dead. A node is marked as Left only if both arrive. The leave message alone can be
// forged, and the death report alone doesn't reliably distinguish a leave from a crash.
const leaveWindow = 30 * time.Second

// olderBootDelay is how long a node's newest process must have been dead before an older, live
// process is listed in its place. By then, gossip has detected any dead processes. A live process
// with an older boot must therefore have started later, after the host's clock was set back.
const olderBootDelay = 30 * time.Second

// process is one start of a node. memberlist treats each process as a separate node, with the name
// "<id>.<boot>", so restarts cause no conflicts.
//
// If several processes on one host have the same id, the pool lists the one with the newest boot.
// If they run on different hosts, the state directory was copied. The pool then lists the oldest,
// and Pool.Copies returns the others.
type process struct {
	id, boot       string
	meta           *meta            // never modified in place
	firstEndpoints []netip.AddrPort // from its first announcement
	alive          bool
	since          time.Time // last change of alive
	left           bool      // it is dead, and has left or was removed

	returnedAt time.Time // when it last came back after failing; zero if never

	leaveAt   time.Time // when its leave message arrived; zero if none has
	removedAt time.Time // when ForceLeave or Expel removed it; zero if never

	latestVersion uint64 // version of its newest BroadcastLatest message
	latestAt      time.Time

	reported   figures // from its last answer or ack
	reportedAt time.Time

	suspect            bool
	suspectIncarnation uint32 // incarnation under suspicion
	aliveIncarnation   uint32 // highest incarnation seen alive
}

func (p *process) status() Status {
	switch {
	case p.alive && p.suspect:
		return Suspect
	case p.alive:
		return Alive
	case p.left:
		return Left
	default:
		return Failed
	}
}

// listed reports whether the process is shown as a member. A removed process is listed again
// when it is alive.
func (p *process) listed() bool { return p.alive || p.removedAt.IsZero() }

// roster holds the processes known from gossip, by node id. It has no lock of its own and reads no
// clock; Pool.mu guards it. It excludes this process, but includes other processes that use this
// node's id.
type roster struct {
	nodes map[string][]*process // by id, sorted by boot with the newest last
	self  string                // this process's memberlist name

	numAlive int                 // live processes
	dirty    map[string]struct{} // ids whose member may have changed
	tags     map[[8]byte]string  // ids by TagOf

	// unsettled contains the ids that periodic checks must visit. In the usual case, another node
	// with a single live process, there is nothing to check, and expire removes the id from this
	// set.
	unsettled map[string]struct{}

	earlyLeaves map[string]time.Time // leave messages that arrived before their process was known, by memberlist name
}

// maxEarlyLeaves bounds roster.earlyLeaves; further leave messages of unknown processes are dropped.
const maxEarlyLeaves = 1024

func newRoster(self string) *roster {
	return &roster{
		nodes:       make(map[string][]*process),
		self:        self,
		dirty:       make(map[string]struct{}),
		unsettled:   make(map[string]struct{}),
		tags:        make(map[[8]byte]string),
		earlyLeaves: make(map[string]time.Time),
	}
}

// acceptLatest records the version of a BroadcastLatest message and reports whether the message is
// newer than the last one. It rejects messages of processes that are not alive. After latestTTL
// without an accepted message it accepts any version: no message is in transit for that long, and
// a forged version must not block later messages for good.
func (r *roster) acceptLatest(name string, version uint64, now time.Time) bool {
	p := r.find(name)
	if p == nil || !p.alive {
		return false
	}
	if version <= p.latestVersion && now.Sub(p.latestAt) < latestTTL {
		return false
	}

	p.latestVersion = version
	p.latestAt = now
	return true
}

const latestTTL = 10 * time.Second

// find returns the process with the given memberlist name, or nil.
func (r *roster) find(name string) *process {
	id, boot, ok := guard.SplitName(name)
	if !ok {
		return nil
	}
	for _, p := range r.nodes[id] {
		if p.boot == boot {
			return p
		}
	}
	return nil
}

// markAlive records that a process joined or came back.
func (r *roster) markAlive(name string, m *meta, now time.Time) {
	id, boot, ok := guard.SplitName(name)
	if !ok || name == r.self {
		return
	}

	p := r.find(name)
	if p == nil {
		p = &process{id: id, boot: boot, leaveAt: r.earlyLeaves[name]}
		delete(r.earlyLeaves, name)
		list := append(r.nodes[id], p)
		slices.SortFunc(list, func(a, b *process) int { return guard.CompareBoots(a.boot, b.boot) })
		r.nodes[id] = list
		r.tags[TagOf(id)] = id
	} else if !p.alive {
		p.returnedAt = now
	}

	if !p.alive {
		r.numAlive++
		p.alive = true
		p.since = now
	}
	if !r.isSettled(id) {
		r.unsettled[id] = struct{}{}
	}

	p.meta = m
	if p.firstEndpoints == nil {
		p.firstEndpoints = m.endpoints
	}

	p.suspect = false
	if p.left { // the leave message was forged, or the process came back
		p.left = false
		p.leaveAt = time.Time{}
	}
	r.dirty[id] = struct{}{}
}

// update records new metadata of a process.
func (r *roster) update(name string, m *meta) {
	if p := r.find(name); p != nil {
		p.meta = m
		r.markDirty(name)
	}
}

// markDead records that memberlist declared a process dead.
func (r *roster) markDead(name string, now time.Time) {
	p := r.find(name)
	if p == nil || !p.alive {
		return
	}

	r.numAlive--
	if now.Sub(p.removedAt) > leaveWindow && now.Sub(p.since) > leaveWindow {
		// The process had really come back after its removal, so forget the removal. If it had been
		// alive only briefly, that would have been stale gossip from a member that didn't know of
		// its death.
		p.removedAt = time.Time{}
	}

	p.alive = false
	p.suspect = false
	p.since = now
	r.unsettled[p.id] = struct{}{}

	removed := !p.removedAt.IsZero()
	announcedLeave := !p.leaveAt.IsZero() && now.Sub(p.leaveAt) <= leaveWindow
	p.left = removed || announcedLeave
	r.markDirty(name)
}

// markLeaving records a process's leave message. If the process has already failed, its status
// changes to Left. Gossip is unordered, so a short-lived process's leave message may arrive before
// its join, and is then kept for later.
func (r *roster) markLeaving(name string, now time.Time) {
	p := r.find(name)
	if p == nil {
		if len(r.earlyLeaves) < maxEarlyLeaves {
			r.earlyLeaves[name] = now
		}
		return
	}

	p.leaveAt = now
	if !p.alive && !p.left {
		p.left = true
		p.since = now
		r.markDirty(name)
	}
}

// markRemoved records that ForceLeave or Expel removed a process, on this node or another. The
// process stays in the roster, so that push/pulls can inform members that were partitioned. If
// memberlist still considers it alive, it counts as removed once it is dead.
func (r *roster) markRemoved(name string, now time.Time) {
	p := r.find(name)
	if p == nil || !p.listed() {
		return
	}

	p.removedAt = now
	if !p.alive {
		p.left = true
		p.since = now
		r.markDirty(name)
	}
}

// markSuspect records that memberlist suspects a process.
func (r *roster) markSuspect(name string, incarnation uint32) {
	p := r.find(name)
	if p == nil || p.status() != Alive || incarnation < p.aliveIncarnation {
		return
	}

	p.suspect = true
	p.suspectIncarnation = incarnation
	r.markDirty(name)
}

// clearSuspicion ends a suspicion if the process is alive in a higher incarnation.
func (r *roster) clearSuspicion(name string, incarnation uint32) {
	p := r.find(name)
	if p == nil {
		return
	}

	p.aliveIncarnation = max(p.aliveIncarnation, incarnation)
	if p.suspect && incarnation > p.suspectIncarnation {
		p.suspect = false
		r.markDirty(name)
	}
}

func (r *roster) markDirty(name string) { r.dirty[name[:guard.IDChars]] = struct{}{} }

// current returns the process that is listed for a node, which is usually the one with the newest
// boot. However, an older process that is alive on another host takes precedence, because either
// the newer one runs with a copy of the state directory, or the older one is about to be declared
// dead.
func (r *roster) current(id string, now time.Time) *process {
	list := r.nodes[id]
	if len(list) == 0 {
		return nil
	}

	newest := list[len(list)-1]
	if newest.meta.traits.Has(Replicated) {
		return newest
	}

	// An older boot on another host takes precedence.
	for _, p := range list[:len(list)-1] {
		if p.alive && !p.suspect && !p.meta.isOnHostOf(newest.meta) {
			return p
		}
	}

	if newest.alive || newest.left || now.Sub(newest.since) <= olderBootDelay {
		return newest
	}

	// The newest boot failed long ago, so a live older one represents the node.
	for _, p := range slices.Backward(list) {
		if p.alive {
			return p
		}
	}
	return newest
}

// isOnHostOf reports whether two processes have the same addresses.
func (m *meta) isOnHostOf(other *meta) bool {
	return slices.EqualFunc(m.endpoints, other.endpoints, func(a, b netip.AddrPort) bool { return a.Addr() == b.Addr() })
}

// expire removes expired processes, and the longest absent nodes beyond maxAbsent. Removed processes
// are kept for failedTTL, because other members may list them for that long. expire marks a node
// dirty if its current process may have changed merely because time has passed.
func (r *roster) expire(now time.Time, leftTTL, failedTTL time.Duration) {
	maps.DeleteFunc(r.earlyLeaves, func(_ string, at time.Time) bool { return now.Sub(at) > leaveWindow })

	absent := make(map[string]time.Time)
	for id := range r.unsettled {
		if r.isSettled(id) {
			delete(r.unsettled, id)
			continue
		}

		list := r.nodes[id]
		newest := list[len(list)-1]
		kept := slices.DeleteFunc(list, func(p *process) bool {
			switch {
			case p.alive:
				return false
			case p != newest:
				return true
			case p.left && p.removedAt.IsZero():
				return now.Sub(p.since) > leftTTL
			default:
				return now.Sub(p.since) > failedTTL
			}
		})

		if len(list) > 1 || len(kept) == 0 {
			r.dirty[id] = struct{}{}
		}
		if len(kept) == 0 {
			r.forget(id)
		} else {
			r.nodes[id] = kept
			if !slices.ContainsFunc(kept, func(p *process) bool { return p.alive }) {
				absent[id] = kept[len(kept)-1].since
			}
		}
	}

	for _, id := range excessAbsent(absent) {
		r.forget(id)
		r.dirty[id] = struct{}{}
	}
}

// isSettled reports whether id is another node with a single process, which is alive.
func (r *roster) isSettled(id string) bool {
	list := r.nodes[id]
	return len(list) == 1 && list[0].alive && !strings.HasPrefix(r.self, id)
}

func (r *roster) forget(id string) {
	delete(r.unsettled, id)
	delete(r.nodes, id)
	delete(r.tags, TagOf(id))
}

// maxAbsent bounds the absent nodes that are remembered. They do not count towards MaxMembers, so
// without a bound forged members that come and go would accumulate.
const maxAbsent = MaxMembers

// excessAbsent returns the ids to forget so that at most maxAbsent remain. It picks the nodes that
// have been absent longest.
func excessAbsent(absent map[string]time.Time) []string {
	if len(absent) <= maxAbsent {
		return nil
	}
	ids := slices.SortedFunc(maps.Keys(absent), func(a, b string) int { return absent[a].Compare(absent[b]) })
	return ids[:len(ids)-maxAbsent]
}

// hasTwin reports whether another process has been using this node's id for too long to be
// explained by a restart.
func (r *roster) hasTwin(now time.Time) bool {
	twin := func(p *process) bool { return p.alive && now.Sub(p.since) > olderBootDelay }
	return slices.ContainsFunc(r.nodes[r.self[:guard.IDChars]], twin)
}
