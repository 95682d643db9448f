package membership

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/poolerr"
	"github.com/scagent/scagent/membership/wake"
)

// updateInterval is the minimum time between two announcements of changed metadata. It limits the
// gossip that a busy node causes.
const updateInterval = time.Second

// busyDelay is how long a node waits after its figures (busy slots and load) have changed. It
// announces them only if they still differ then. Without the delay, a short task on all nodes would
// make every node gossip to every other.
const busyDelay = updateInterval / 2

// local is the metadata and document of this node.
type local struct {
	changed        wake.Signal // metadata must be announced
	figuresChanged wake.Signal // the figures may have to be announced

	announced       atomic.Pointer[figures]
	reportedVersion atomic.Uint64 // version of the last figures that were sent to a member directly

	mu    sync.Mutex // serializes changes of about
	about atomic.Pointer[localMeta]
}

// localMeta is an immutable snapshot of this node's metadata and document.
type localMeta struct {
	meta
	document Document
	json     []byte // the encoded document
}

func newLocal(c *Config) (*local, error) {
	l := &local{changed: wake.New(), figuresChanged: wake.New()}
	l.about.Store(&localMeta{meta: meta{
		available: c.Available,
		traits:    c.Traits,
		roles:     roleBits(c.Roles),
		slots:     c.Slots,
		name:      c.Name,
		version:   c.Version,
		endpoints: c.Endpoints,

		figuresVersion: 1,
	}})
	announced := l.about.Load().figures()
	l.announced.Store(&announced)
	return l, l.setDocument(c.Document)
}

func (l *local) setDocument(d Document) error {
	encoded, err := d.encode()
	if err != nil {
		return err
	}

	// Decode it again, so that this node's own Member equals the Member that others see.
	own, err := decodeDocument(encoded)
	if err != nil {
		return err
	}
	packed := deflate(encoded)

	l.mu.Lock()
	defer l.mu.Unlock()

	next := *l.about.Load()
	next.document = *own
	next.json = encoded
	next.packed = packed
	next.digest = digestOf(encoded)
	l.about.Store(&next)
	return nil
}

// update edits the metadata and reports whether that changed it.
func (l *local) update(edit func(*meta)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	was := l.about.Load()
	m := *was
	edit(&m.meta)
	l.about.Store(&m)

	return m.available != was.available ||
		m.busy != was.busy ||
		m.busyGPUs != was.busyGPUs ||
		m.slots != was.slots ||
		m.reason != was.reason ||
		m.load != was.load ||
		m.closed != was.closed ||
		m.traits != was.traits ||
		!slices.Equal(m.relays, was.relays) ||
		!slices.Equal(m.endpoints, was.endpoints)
}

// SetDocument is for scagent's own use; programs call Agent.SetData. It replaces this node's
// document, which other members see within about two seconds. It returns [ErrDocumentTooLarge] if
// the document exceeds [MaxDocumentBytes], and another error if its data or facts aren't valid
// JSON.
func (p *Pool) SetDocument(d Document) error {
	if err := p.local.setDocument(d); err != nil {
		return err
	}
	p.announce()
	return nil
}

// SetAvailable is for scagent's own use; programs call Agent.SetAvailable. It announces whether
// this node accepts tasks. If the node can't run any, reason says why, in one word of at most 32
// lower-case letters and hyphens. An invalid reason is dropped.
func (p *Pool) SetAvailable(available bool, reason string) {
	if !validReason(reason) {
		reason = ""
	}
	p.changeMeta(func(m *meta) {
		m.available = available
		m.reason = reason
	})
}

// SetSlots is for scagent's own use. It announces how many tasks this node can run at once. It
// returns an error if slots is negative or above about a million.
func (p *Pool) SetSlots(slots int) error {
	if slots < 0 || slots > maxSlots {
		return fmt.Errorf("invalid slots %d: expected 0 to %d", slots, maxSlots)
	}
	p.changeMeta(func(m *meta) { m.slots = slots })
	return nil
}

// changeMeta applies edit to this node's metadata. If that changes anything, it announces the
// change and returns true.
func (p *Pool) changeMeta(edit func(*meta)) bool {
	changed := p.local.update(edit)
	if changed {
		p.announce()
	}
	return changed
}

// announce publishes changed metadata, on this node at once and on others soon.
func (p *Pool) announce() {
	p.showSelf()
	p.local.changed.Send()
}

// showSelf updates this node's entry in its own member list after its metadata has changed.
func (p *Pool) showSelf() {
	p.changeRoster(func(r *roster) { r.dirty[p.config.ID] = struct{}{} })
}

// announceLoop gossips changed metadata, at most once per updateInterval, until this node leaves.
func (p *Pool) announceLoop() {
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-p.local.changed:
		case <-p.local.figuresChanged:
			if !p.sleep(busyDelay) {
				return
			}
			p.local.figuresChanged.Take() // they may have changed again during the delay
			if !p.figuresAreDue() {
				continue
			}
		}

		// memberlist forgets its own node some time after Leave, and UpdateNode then panics.
		if p.phase.Load() >= phaseLeaving {
			return
		}

		next := time.Now().Add(updateInterval)

		// UpdateNode returns when the update has been sent as often as gossip requires. A timeout
		// is not a failure: gossip continues.
		p.list.UpdateNode(updateInterval / 2)
		if !p.sleep(time.Until(next)) {
			return
		}
	}
}

// ErrNotRunning is returned by the methods of a [Pool] that need the network, if they are called
// before Start, or after Leave or Close. An agent that hasn't started or has stopped returns
// agent.ErrNotStarted or agent.ErrClosed instead.
var ErrNotRunning = poolerr.ErrNotRunning
