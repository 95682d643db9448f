package membership

import (
	"encoding/binary"
	"net"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// A census summarizes the live processes that a node knows, itself included. Each ack carries the census of its
// sender, so a ping shows whether a push/pull would tell either node of further members. Integers are big-endian.
//
//	offset  size  field
//	0       8     tag of the sender
//	8       4     number of processes
//	12      8     XOR of the tags of their names in gossip
//	20      ...   the figures of the sender, see figures.go; may be missing
type census struct {
	count int
	sum   uint64
}

const censusBytes = 20

// tally maintains the census of this node, and has the recent ones of other members.
type tally struct {
	others Recent[[8]byte, census] // by tag

	mu      sync.Mutex // guards the fields below
	own     census
	changed time.Time // last change of own
}

// count adds a process to the census with a change of 1, or removes it with -1.
func (t *tally) count(name string, change int) {
	tag := TagOf(name)

	t.mu.Lock()
	defer t.mu.Unlock()
	t.own.count += change
	t.own.sum ^= binary.BigEndian.Uint64(tag[:])
	t.changed = time.Now()
}

// current returns the census of this node, and the time of its last change.
func (t *tally) current() (census, time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.own, t.changed
}

// encodeCensus returns the census of this node for an ack.
func (p *Pool) encodeCensus() []byte {
	own, _ := p.tally.current()
	tag := tagOfAddr(p.transport.self)

	b := append(make([]byte, 0, censusBytes), tag[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(own.count))
	return binary.BigEndian.AppendUint64(b, own.sum)
}

// receiveCensus records the census in the payload of an ack. Older versions send no payload.
func (p *Pool) receiveCensus(b []byte) {
	if len(b) < censusBytes {
		return
	}

	from := [8]byte(b)
	id, known := p.NodeOf(from)
	if !known {
		return
	}

	count := min(binary.BigEndian.Uint32(b[8:]), MaxMembers)
	theirs := census{count: int(count), sum: binary.BigEndian.Uint64(b[12:])}
	p.tally.others.Put(from, theirs)
	p.noteCensus(id, theirs)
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
