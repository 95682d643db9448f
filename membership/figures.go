package membership

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/packet"
)

// figures are a node's busy slots, busy GPUs and load. They change by the second, so gossiping
// every change would cost each member traffic in proportion to the size of the pool. Instead, they
// are sent in three ways:
//
//   - in the answer to a member that asks for them, at most about once a second (see survey.go)
//   - in the ack of each probe, in a pool of more than eight members
//   - in the metadata, although a change to the figures alone is announced only in a pool of up to
//     eight members
//
// The figures with the highest version win, whichever way they arrived, even against the metadata.
//
// In an answer and within a census, the figures have this layout. Varints are unsigned.
//
//	size    field
//	varint  version, from 1
//	varint  busy slots
//	varint  host's load average, in hundredths
//	varint  host's free memory, in MiB
//	varint  CPU use by work other than tasks, in hundredths of all CPUs
//	4       in a census, its versions; in an answer, 0, or the answer ends before this field
//	varint  busy GPUs; 0 if missing
//	...     fields of later versions; ignored
type figures struct {
	version  uint64 // grows with each change
	busy     int
	busyGPUs int
	load     Load
}

// smallPool is the size of the largest pool whose members gossip changes to their figures. At this
// size, gossip costs a member about 2 KB a second, and nobody has to wait for answers.
const smallPool = 8

// censusVersionsBytes is the size of the census's versions, which lie between the load and the busy GPUs.
const censusVersionsBytes = 4

// encode returns the figures for an answer.
func (f figures) encode() []byte {
	b := f.appendUpToLoad(nil)
	if f.busyGPUs > 0 {
		b = append(b, make([]byte, censusVersionsBytes)...)
	}
	return appendBusyGPUs(b, f.busyGPUs)
}

func (f figures) appendUpToLoad(b []byte) []byte {
	b = binary.AppendUvarint(b, f.version)
	b = binary.AppendUvarint(b, uint64(f.busy))
	return appendLoad(b, f.load)
}

// appendBusyGPUs appends n unless it is 0, so that hosts without GPUs send nothing more.
func appendBusyGPUs(b []byte, n int) []byte {
	if n == 0 {
		return b
	}
	return binary.AppendUvarint(b, uint64(n))
}

// readBusyGPUs returns the number at the start of b, or 0 if it is missing or invalid.
func readBusyGPUs(b []byte) int {
	n, _ := binary.Uvarint(b)
	if n > maxSlots {
		return 0
	}
	return int(n)
}

func decodeFigures(b []byte) (f figures, ok bool) {
	r := &packet.Reader{Rest: b}
	f = readFigures(r)
	if len(r.Rest) > censusVersionsBytes {
		f.busyGPUs = readBusyGPUs(r.Rest[censusVersionsBytes:])
	}
	return f, !r.Bad && f.version > 0
}

func readFigures(r *packet.Reader) (f figures) {
	f.version = r.Number(math.MaxInt64)
	f.busy = int(r.Number(maxSlots))
	f.load = readLoad(r)
	return f
}

func appendLoad(b []byte, l Load) []byte {
	b = binary.AppendUvarint(b, hundredths(l.Average))
	b = binary.AppendUvarint(b, min(l.FreeMemory>>20, maxLoadValue))
	return binary.AppendUvarint(b, hundredths(l.Others))
}

func readLoad(r *packet.Reader) Load {
	return Load{
		Average:    float64(r.Number(maxLoadValue)) / 100,
		FreeMemory: r.Number(maxLoadValue) << 20,
		Others:     float64(r.Number(maxLoadValue)) / 100,
	}
}

// figures returns the figures in the metadata.
func (m *meta) figures() figures {
	return figures{version: m.figuresVersion, busy: m.busy, busyGPUs: m.busyGPUs, load: m.load}
}

// figures returns the newest figures of a process.
func (p *process) figures() figures {
	if p.reported.version > p.meta.figuresVersion {
		return p.reported
	}
	return p.meta.figures()
}

// acceptFigures records figures that a process sent directly, unless newer ones are known. After
// latestTTL it accepts any version, so that a forged version can't block later figures for good.
func (r *roster) acceptFigures(name string, f figures, now time.Time) {
	p := r.find(name)
	if p == nil || !p.alive {
		return
	}
	if f.version < p.reported.version && now.Sub(p.reportedAt) < latestTTL {
		return
	}

	if f != p.reported {
		r.markDirty(name)
	}
	p.reported = f
	p.reportedAt = now
}

// receiveFigures records the figures in a survey answer or an ack. A small pool ignores them,
// because its acks carry no real figures that would correct forged ones.
func (p *Pool) receiveFigures(name string, b []byte) {
	f, ok := decodeFigures(b)
	switch {
	case !ok:
		p.counters.Add(guard.ReasonMessage)
	case !p.isSmall():
		p.changeRoster(func(r *roster) { r.acceptFigures(name, f, time.Now()) })
	}
}

// reportFigures returns this node's figures for an answer or an ack.
func (p *Pool) reportFigures() figures {
	f := p.local.about.Load().figures()
	p.local.reportedVersion.Store(f.version)
	return f
}

// isSmall reports whether the pool has at most smallPool members.
func (p *Pool) isSmall() bool { return p.view.numPresent.Load() <= smallPool }

// SetLoad is for scagent's own use. It sets the host's load, which others see in Member.Load. A
// small pool gossips each change, so callers should skip minor ones.
func (p *Pool) SetLoad(l Load) { p.changeFigures(func(m *meta) { m.load = l }) }

// SetBusy is for scagent's own use. It sets how many of this node's slots are in use. It is cheap
// enough to call for every change, because a change is gossiped only if the figures still differ
// half a second later, and at most about once a second.
func (p *Pool) SetBusy(slots int) {
	p.changeFigures(func(m *meta) { m.busy = max(0, min(slots, maxSlots)) })
}

// SetBusyGPUs is for scagent's own use. It sets how many of this node's GPUs are in use. Like
// SetBusy, it is cheap enough to call for every change.
func (p *Pool) SetBusyGPUs(n int) {
	p.changeFigures(func(m *meta) { m.busyGPUs = max(0, min(n, maxSlots)) })
}

func (p *Pool) changeFigures(edit func(*meta)) {
	changed := p.local.update(func(m *meta) {
		was := m.figures()
		edit(m)
		if m.figures() != was {
			m.figuresVersion++
		}
	})
	if changed {
		p.showSelf()
		p.gossipFigures()
	}
}

// gossipFigures triggers an announcement of this node's figures if one is due. Besides being called
// for each change, it is called once a second, because the pool may have shrunk.
func (p *Pool) gossipFigures() {
	if p.figuresAreDue() {
		p.local.figuresChanged.Send()
	}
}

// figuresAreDue reports whether this node must announce its metadata because of the figures.
func (p *Pool) figuresAreDue() bool {
	last := p.local.announced.Load()
	now := p.local.about.Load().figures()
	changed := now.busy != last.busy || now.busyGPUs != last.busyGPUs || now.load != last.load
	// The figures may be back at the announced values, but a member has been sent different ones
	// directly in the meantime.
	superseded := p.local.reportedVersion.Load() > last.version

	return (changed || superseded) && p.isSmall()
}
