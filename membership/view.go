package membership

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// view is the member list that readers see. Only Pool.viewLoop changes it. It has its own lock, so
// a slow reader can't delay gossip. Its Member values are never modified in place, only replaced.
type view struct {
	mu     sync.Mutex
	byID   map[string]*Member // includes removed members, which only find returns
	sorted []*Member          // by name, then id; nil if it must be rebuilt

	replaced []*Member      // updates that haven't been applied to sorted yet, and don't change its order
	byStatus map[Status]int // number of listed members with each status

	watchers map[*watcher]struct{} // one for each running Pool.Watch

	numPresent atomic.Int32 // number of present members, including this node
}

func newView() *view {
	return &view{
		byID:     make(map[string]*Member),
		byStatus: make(map[Status]int),
		watchers: make(map[*watcher]struct{}),
	}
}

// find returns the member with the given id, even if it was removed, or nil.
func (v *view) find(id string) *Member {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.byID[id]
}

func (v *view) get(id string) *Member {
	if m := v.find(id); m != nil && !m.removed {
		return m
	}
	return nil
}

// set replaces a member, or drops it if m is nil. It reports whether a visible field changed.
func (v *view) set(id string, m *Member) bool {
	v.mu.Lock()
	defer v.mu.Unlock()

	old := v.byID[id]
	equal := old != nil && m != nil && equalMembers(old, m)
	if old == m || equal {
		return false
	}

	if m == nil {
		delete(v.byID, id)
	} else {
		v.byID[id] = m
	}
	v.recordLocked(old, m)
	for w := range v.watchers {
		w.note(id, old, m)
	}

	// Add only the difference. Readers take no lock, so the counts must not change even briefly for
	// a member that stays present.
	v.numPresent.Add(presence(m) - presence(old))
	return true
}

// recordLocked updates the sorted list and the counts by status after m has replaced old. Either
// may be nil.
func (v *view) recordLocked(old, m *Member) {
	wasListed := old != nil && !old.removed
	isListed := m != nil && !m.removed
	if wasListed {
		v.byStatus[old.Status]--
	}
	if isListed {
		v.byStatus[m.Status]++
	}

	// Some member's busy slots or load change every second, which must not cause the whole list to
	// be sorted again.
	keepsPlace := wasListed && isListed && old.Name == m.Name
	if keepsPlace && len(v.replaced) < len(v.sorted) {
		v.replaced = append(v.replaced, m)
		return
	}
	v.sorted = nil
	v.replaced = nil
}

// countByStatus returns the number of members for each status that occurs.
func (v *view) countByStatus() map[Status]int {
	v.mu.Lock()
	defer v.mu.Unlock()

	counts := maps.Clone(v.byStatus)
	maps.DeleteFunc(counts, func(_ Status, n int) bool { return n == 0 })
	return counts
}

// presence returns what a member adds to view.numPresent. m may be nil.
func presence(m *Member) int32 {
	if m == nil || !m.Status.Present() {
		return 0
	}
	return 1
}

// members returns the members, sorted. The slice is shared and must only be read.
func (v *view) members() []*Member {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.membersLocked()
}

func (v *view) membersLocked() []*Member {
	if v.sorted == nil {
		v.sorted = make([]*Member, 0, len(v.byID))
		for _, m := range v.byID {
			if !m.removed {
				v.sorted = append(v.sorted, m)
			}
		}
		slices.SortFunc(v.sorted, compareMembers)
	}

	if len(v.replaced) > 0 {
		v.sorted = slices.Clone(v.sorted) // readers may still use the old slice
		for _, m := range v.replaced {
			i, _ := slices.BinarySearchFunc(v.sorted, m, compareMembers)
			v.sorted[i] = m
		}
		v.replaced = nil
	}
	return v.sorted
}

func equalMembers(a, b *Member) bool {
	return a.Boot == b.Boot &&
		a.Name == b.Name &&
		a.AddrPort == b.AddrPort &&
		slices.Equal(a.Endpoints, b.Endpoints) &&
		a.Status == b.Status &&
		a.Available == b.Available &&
		a.Closed == b.Closed &&
		a.Relayed == b.Relayed &&
		a.Reason == b.Reason &&
		a.Traits == b.Traits &&
		a.Load == b.Load &&
		a.Slots == b.Slots &&
		a.Busy == b.Busy &&
		a.BusyGPUs == b.BusyGPUs &&
		a.Version == b.Version &&
		a.DocumentKnown == b.DocumentKnown &&
		a.digest == b.digest &&
		a.removed == b.removed &&
		slices.Equal(a.Roles, b.Roles)
}

// expireInterval is the time between checks for expired members.
const expireInterval = time.Second

// viewLoop applies changes of the roster to the view. Nothing else changes the view.
func (p *Pool) viewLoop() {
	tick := time.NewTimer(p.UntilBeat(expireInterval))
	for {
		var applied chan struct{}
		select {
		case <-p.ctx.Done():
			return
		case <-p.rosterChanged:
		case applied = <-p.viewWaiters:
		case due := <-tick.C:
			tick.Reset(p.UntilBeat(expireInterval))
			p.overload.noteTimer(due)
			p.expire()
			p.gossipFigures()
		}

		p.mu.Lock()
		dirty := p.roster.dirty
		p.roster.dirty = make(map[string]struct{})
		p.mu.Unlock()

		for id := range dirty {
			p.refresh(id)
		}
		if applied != nil {
			close(applied)
		}
	}
}

// awaitView waits until the view has all changes of the roster so far, or the Pool closes.
func (p *Pool) awaitView() {
	applied := make(chan struct{})
	wake.Put(p.ctx, p.viewWaiters, applied)
	wake.Wait(p.ctx, applied)
}

// refresh updates one member in the view.
func (p *Pool) refresh(id string) {
	m := p.currentMember(id)
	if m != nil && !m.Self {
		p.peers.update(m, time.Now())
		p.logFailure(m)
	}
	if p.view.set(id, m) {
		p.notifier.changed(id)
	}
}

// expire removes expired members and documents.
func (p *Pool) expire() {
	now := time.Now()

	p.mu.Lock()
	p.roster.expire(now, p.config.LeftTTL, p.config.FailedTTL)
	twin := p.roster.hasTwin(now)
	p.mu.Unlock()

	if twin && !p.twin.Swap(true) {
		p.log.Error("membership: another agent is using this agent's ID; give each agent its own state directory")
	}

	p.docs.trim(now)
}

// currentMember builds the Member for an id from the roster. It returns nil for an unknown id.
func (p *Pool) currentMember(id string) *Member {
	if id == p.config.ID {
		return p.selfMember()
	}

	proc, ok := p.currentProcess(id)
	if !ok {
		return nil
	}

	m := p.memberOf(&proc)
	if !m.DocumentKnown && m.Status.Present() {
		p.docs.request(m.digest, id)
	}
	return m
}

// currentProcess returns a copy of the process that represents a node.
func (p *Pool) currentProcess(id string) (process, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if proc := p.roster.current(id, time.Now()); proc != nil {
		return *proc, true
	}
	return process{}, false
}

// memberOf converts a process to a Member. proc must be a copy, because Pool.mu is not held.
func (p *Pool) memberOf(proc *process) *Member {
	m := &Member{
		ID:       proc.id,
		Boot:     proc.boot,
		Status:   proc.status(),
		Since:    proc.since,
		AddrPort: p.bestEndpoint(proc.meta),
		removed:  !proc.listed(),
	}
	m.setMeta(proc.meta)

	f := proc.figures()
	m.Busy = f.busy
	m.BusyGPUs = f.busyGPUs
	m.Load = f.load

	if d := p.docs.get(proc.meta); d != nil {
		m.Document = *d
		m.DocumentKnown = true
	}
	return m
}

func (p *Pool) selfMember() *Member {
	m := &Member{
		ID:            p.config.ID,
		Boot:          p.config.Boot,
		Status:        Alive,
		DocumentKnown: true,
		Self:          true,
	}
	if p.phase.Load() >= phaseLeft {
		m.Status = Left
	}

	about := p.local.about.Load()
	m.setMeta(&about.meta)
	m.AddrPort = about.endpoints[0]
	m.Document = about.document
	return m
}

// setMeta copies the fields that metadata carries.
func (m *Member) setMeta(about *meta) {
	m.Name = about.name
	m.Version = about.version
	m.Roles = rolesOf(about.roles)
	m.Traits = about.traits
	m.digest = about.digest

	m.Available = about.available
	m.Reason = about.reason
	m.Slots = about.slots
	m.Busy = about.busy
	m.BusyGPUs = about.busyGPUs
	m.Load = about.load

	m.Endpoints = about.endpoints
	m.Closed = about.closed
	m.Relayed = len(about.relays) > 0
}

// Members is for scagent's own use; programs call Agent.Members. It returns all members, including
// this node and members that recently left or failed, sorted by name and then id.
func (p *Pool) Members() []Member {
	all := p.view.members()
	list := make([]Member, len(all))
	for i, m := range all {
		list[i] = *m
	}
	return list
}

// Present is for scagent's own use. It iterates over the members that are currently in the pool,
// including this node, sorted by name and then id. They aren't copied, so the caller must not
// modify them.
func (p *Pool) Present() iter.Seq[*Member] {
	return func(yield func(*Member) bool) {
		for _, m := range p.view.members() {
			if m.Status.Present() && !yield(m) {
				return
			}
		}
	}
}

// Member is for scagent's own use. It returns the member with the given id, or false if none is
// listed.
func (p *Pool) Member(id string) (Member, bool) {
	if m := p.view.get(id); m != nil {
		return *m, true
	}
	return Member{}, false
}

// Self is for scagent's own use; programs call Agent.Self. It returns this node as the other
// members see it.
func (p *Pool) Self() Member { return *p.selfMember() }

// Others is for scagent's own use. It returns the members that are currently in the pool, except
// this node, in random order. The caller must not modify them.
func (p *Pool) Others() []*Member {
	others := slices.DeleteFunc(slices.Clone(p.view.members()), func(m *Member) bool { return m.Self || !m.Status.Present() })
	shuffle(others)
	return others
}
