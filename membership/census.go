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

// A census is a checksum of the live processes that a node knows, including itself, and of their
// metadata. Each ack carries its sender's census, so a ping reveals whether a push/pull (a full
// exchange of state) would teach either node anything.
//
// The payload of an ack is either empty or has this layout. Integers are big-endian, and varints
// are unsigned.
//
//	size  field
//	8     sender's tag, see TagOf
//	4     number of processes
//	8     XOR of the tags of their memberlist names
//	...   sender's figures, see figures.go; the payload may end before this field
//	4     XOR of the versions of their metadata, see versionOf; may be missing
//	...   sender's busy GPUs, see figures.go; may be missing
//
// In a pool of up to eight members, the figures are always 1, 0, 0, 0, 0. If the XOR of the
// versions is 0 or missing, only the names are compared.
type census struct {
	names    nameSum
	versions uint32 // XOR of the metadata checksums, or 0 if unknown
}

// nameSum summarizes a set of processes.
type nameSum struct {
	count int
	sum   uint64
}

// censusBytes is the size of the fields before the figures.
const censusBytes = 20

// mayExceed reports whether the node with census c may know something that the node with census
// other doesn't.
func (c census) mayExceed(other census) bool {
	if c.names != other.names {
		return c.names.count >= other.names.count
	}
	return c.hasOtherVersions(other)
}

// hasOtherVersions reports whether both censuses include a checksum of the metadata, and the
// checksums differ.
func (c census) hasOtherVersions(other census) bool {
	return c.versions != 0 && other.versions != 0 && c.versions != other.versions
}

// versionOf returns a checksum of a process's metadata: the first 4 bytes of the SHA-256 of its
// memberlist name and its encoded metadata. For this hash, the metadata ends after the relays, and
// the busy slots and the three load values are 0, because they change too often for two nodes to
// agree.
//
// All releases must compute the same checksum, so it must not cover fields that are added later.
func versionOf(name string, m meta) uint32 {
	m.busy = 0
	m.busyGPUs = 0
	m.load = Load{}
	m.figuresVersion = 0
	m.packed = nil // the digest already covers the document

	sum := sha256.Sum256(append([]byte(name), m.encode()...))
	return binary.BigEndian.Uint32(sum[:])
}

// tally keeps this node's census up to date, and stores the censuses that other members sent
// recently.
type tally struct {
	others Recent[[8]byte, census] // by tag

	mu       sync.Mutex // guards the fields below
	own      census
	versions map[uint64]uint32 // versionOf each process counted in own, by the tag of its name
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

// current returns this node's census, and the time when a process was last added to it or removed
// from it.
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

// decodeCensus decodes the payload of an ack.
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

// askCensus pings a member for its census. ok is false if the member does not answer.
func (p *Pool) askCensus(m *Member) (c census, ok bool) {
	tag := TagOf(m.ID)
	p.tally.others.Forget(tag)

	answered := make(chan struct{})
	go func() { // like memberlist's probes, a ping cannot be cancelled
		defer close(answered)
		p.list.Ping(guard.Name(m.ID, m.Boot), net.UDPAddrFromAddrPort(addrOfTag(tag))) // on an error, the lookup below finds nothing
	}()

	select {
	case <-answered:
	case <-p.ctx.Done():
	}
	return p.tally.others.Get(tag, Forever)
}

// StableFor is for scagent's own use. It returns the time since a member last joined, left or
// failed.
func (p *Pool) StableFor() time.Duration {
	_, changed := p.tally.current()
	return time.Since(changed)
}
