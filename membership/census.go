package membership

import (
	"crypto/sha256"
	"encoding/binary"
	"net"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/wake"
)

// A census summarizes the live processes that a node knows, itself included, and the versions of their metadata. Each
// ack carries the census of its sender, so a ping shows whether a push/pull would bring news to either node. Integers
// are big-endian.
//
//	size  field
//	8     tag of the sender
//	4     number of processes
//	8     XOR of the tags of their names in gossip
//	...   the figures of the sender, see figures.go; may be missing with all that follows
//	4     XOR of the versions of their metadata, see versionOf; may be missing
//	...   the busy GPUs of the sender, see figures.go; may be missing
type census struct {
	names    nameSum
	versions uint32 // 0: unknown
}

// nameSum summarizes a set of processes.
type nameSum struct {
	count int
	sum   uint64
}

// censusBytes is the size of the fields before the figures.
const censusBytes = 20

// mayExceed reports whether a node with this census may have news for a node with the other one.
func (c census) mayExceed(other census) bool {
	if c.names != other.names {
		return c.names.count >= other.names.count
	}
	return c.hasOtherVersions(other)
}

// hasOtherVersions reports whether the versions of both are known, and differ.
func (c census) hasOtherVersions(other census) bool {
	return c.versions != 0 && other.versions != 0 && c.versions != other.versions
}

// versionOf returns a checksum of the metadata of a process. All releases must compute the same one, so it must not
// cover fields that are added later. It omits the figures, which change too often for two nodes to agree.
func versionOf(name string, m meta) uint32 {
	m.busy = 0
	m.busyGPUs = 0
	m.load = Load{}
	m.figuresVersion = 0
	m.packed = nil // the digest stands for it

	sum := sha256.Sum256(append([]byte(name), m.encode()...))
	return binary.BigEndian.Uint32(sum[:])
}

// tally maintains the census of this node, and has the recent ones of other members.
type tally struct {
	others Recent[[8]byte, census] // by tag

	mu       sync.Mutex // guards the fields below
	own      census
	versions map[uint64]uint32 // of the processes in own, by the tags of their names
	changed  time.Time         // last change of own.names
}

// put adds a process to the census, or replaces its metadata.
func (t *tally) put(name string, m *meta) {
	key := censusKey(name)
	version := versionOf(name, *m)

	t.mu.Lock()
	defer t.mu.Unlock()

	old, counted := t.versions[key]
	if !counted {
		t.countLocked(key, 1)
	}
	t.own.versions ^= old ^ version
	t.versions[key] = version
}

// remove removes a process from the census.
func (t *tally) remove(name string) {
	key := censusKey(name)

	t.mu.Lock()
	defer t.mu.Unlock()

	if version, counted := t.versions[key]; counted {
		t.countLocked(key, -1)
		t.own.versions ^= version
		delete(t.versions, key)
	}
}

func (t *tally) countLocked(key uint64, change int) {
	t.own.names.count += change
	t.own.names.sum ^= key
	t.changed = time.Now()
}

func censusKey(name string) uint64 {
	tag := TagOf(name)
	return binary.BigEndian.Uint64(tag[:])
}

// current returns the census of this node, and the time of the last change of its names.
func (t *tally) current() (census, time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.own, t.changed
}

// encode returns the payload of an ack.
func (c census) encode(sender [8]byte, f figures) []byte {
	b := binary.BigEndian.AppendUint32(sender[:], uint32(c.names.count))
	b = binary.BigEndian.AppendUint64(b, c.names.sum)
	b = f.appendUpToLoad(b)
	b = binary.BigEndian.AppendUint32(b, c.versions)
	return appendBusyGPUs(b, f.busyGPUs)
}

// decodeCensus is the reverse of encode. Older releases send no versions, or no payload at all.
func decodeCensus(b []byte) (c census, sender [8]byte, ok bool) {
	if len(b) < censusBytes {
		return c, sender, false
	}
	c.names.count = int(min(binary.BigEndian.Uint32(b[8:]), MaxMembers))
	c.names.sum = binary.BigEndian.Uint64(b[12:])

	r := &packet.Reader{Rest: b[censusBytes:]}
	readFigures(r)
	if versions := r.Bytes(4); !r.Bad {
		c.versions = binary.BigEndian.Uint32(versions)
	}
	return c, [8]byte(b), true
}

// receiveCensus records the census in the payload of an ack. It wakes an idle syncLoop if this node may have missed news.
func (p *Pool) receiveCensus(b []byte) {
	theirs, sender, ok := decodeCensus(b)
	if !ok {
		return
	}
	if _, known := p.NodeOf(sender); !known {
		return
	}

	p.tally.others.Put(sender, theirs)
	if own, _ := p.tally.current(); theirs.mayExceed(own) {
		wake.TryPut(p.memberAhead, theirs)
	}
}

// askCensus pings a member for its census. ok is false if the member does not answer, or runs an older version.
func (p *Pool) askCensus(m *Member) (c census, ok bool) {
	tag := TagOf(m.ID)
	p.tally.others.Forget(tag)

	answered := make(chan struct{})
	go func() { // like memberlist's probes, a ping cannot be cancelled
		defer close(answered)
		p.list.Ping(guard.Name(m.ID, m.Boot), net.UDPAddrFromAddrPort(addrOfTag(tag))) // after an error there is no census
	}()

	select {
	case <-answered:
	case <-p.ctx.Done():
	}
	return p.tally.others.Get(tag, Forever)
}

// StableFor returns the time since a member last joined, left or failed.
func (p *Pool) StableFor() time.Duration {
	_, changed := p.tally.current()
	return time.Since(changed)
}
