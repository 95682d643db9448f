package bus

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/wake"
)

// head is the message with which a node announces its newest broadcasts. It includes the events if
// they are small, so that receivers need not fetch them. It is sent to each node in a packet, and
// also by gossip. In both cases, it follows the message type 3.
//
//	size     field
//	1        version, currently 1
//	1+n      sender's boot, preceded by its length
//	uvarint  last: seq of the sender's newest event
//	uvarint  lamport
//	uvarint  quiet: age in ms of the newest event that is not in this head, at most 10 minutes
//	1        how many events follow
//	...      the newest events, oldest first
type head struct {
	boot          string
	last, lamport uint64
	quiet         time.Duration
	items         []item
}

const headVersion = 1

const (
	// headInterval is the shortest time between two heads. At each interval, the newest head is
	// also sent directly to the next headPackets nodes, until all have been sent it. Gossip alone
	// takes a second to reach 64 nodes when it has nothing else to carry, and a minute while a
	// large pool is starting.
	headInterval = 50 * time.Millisecond
	headPackets  = 64
)

// headAgain lists the pauses between the repetitions of a head after the last event. The
// repetitions reach the nodes that gossip missed, which happens to a node for about one head in
// 3,000 (e^8).
var headAgain = []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 16 * time.Second}

func (h *head) append(b []byte, now time.Time) []byte {
	b = packet.AppendText(append(b, headVersion), h.boot)
	b = binary.AppendUvarint(b, h.last)
	b = binary.AppendUvarint(b, h.lamport)
	b = binary.AppendUvarint(b, uint64(max(0, h.quiet.Milliseconds()))) // as a uint64, a negative time would be very long

	b = append(b, byte(len(h.items)))
	for i := range h.items {
		b = append(h.items[i].appendHead(b, now), message.BytesOf(h.items[i].data)...)
	}
	return b
}

// decodeHead decodes a head, which shares the bytes of b.
func decodeHead(b []byte) (h head, err error) {
	r := newReader(b)
	if r.Byte() != headVersion {
		r.Fail()
	}

	h.boot = r.Text()
	h.last = r.uvarint()
	h.lamport = r.uvarint()
	h.quiet = r.age()

	n := uint64(r.Byte())
	if n > h.last || h.last == 0 {
		r.Fail()
	}
	for i := range n {
		it := r.item()
		if r.Bad || it.seq != h.last-n+1+i {
			return head{}, errMalformed
		}
		h.items = append(h.items, it)
	}
	return h, r.end()
}

// announce runs until Close. It sends the head of the log whenever the log grows, and then repeats
// it a few times.
func (b *Bus) announce() {
	var pending []Peer // nodes that have not received the newest head directly, the next ones first
	var sent time.Time
	var repeats []time.Duration
	wait := logAge
	repeatAt := time.Now().Add(logAge)

	for {
		grown := false
		select {
		case <-b.ctx.Done():
			return
		case <-b.news:
			grown = true
		case <-b.newcomer:
			repeats = headAgain[1:]
			if soon := time.Now().Add(headAgain[0]); repeatAt.After(soon) { // further newcomers do not delay it
				repeatAt = soon
			}
		case <-time.After(wait):
		}

		// Heads are at least headInterval apart.
		if early := headInterval - time.Since(sent); early > 0 {
			if !wake.Wait(b.ctx, time.After(early)) {
				return
			}
		}

		grown = b.news.Take() || grown // the next head covers these events too
		sent = time.Now()
		if grown {
			repeats = headAgain
			pending = inOrder(b.cfg.Peers(), pending)
		}

		gossip := grown || !sent.Before(repeatAt)
		if gossip {
			repeatAt = sent.Add(logAge) // by then, the log will be empty
			if len(repeats) > 0 {
				repeatAt = sent.Add(repeats[0])
				repeats = repeats[1:]
			}
		}

		n := min(headPackets, len(pending))
		b.sendHead(gossip, pending[:n])
		pending = pending[n:]

		wait = time.Until(repeatAt)
		if len(pending) > 0 {
			wait = headInterval
		}
	}
}

// inOrder sorts all into the order in which the nodes are sent a new head. The pending nodes, which
// haven't been sent the previous head, come first, and the others follow in random order.
func inOrder(all, pending []Peer) []Peer {
	place := make(map[string]int, len(pending)) // 0 for nodes that aren't pending
	for i, p := range pending {
		place[p.ID] = i - len(pending)
	}

	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(p, q Peer) int { return place[p.ID] - place[q.ID] })
	return all
}

// sendHead sends the head of the log directly to the nodes in to. If gossip is true, it also
// broadcasts the head by gossip.
func (b *Bus) sendHead(gossip bool, to []Peer) {
	b.mu.Lock()
	now := time.Now() // read under the lock, because events may have been added while waiting for it
	b.log.trim(now)
	h := head{boot: b.cfg.Self.Boot, last: b.log.last, lamport: b.lamport.Load()}
	h.items, h.quiet = b.log.tail(now, InlineBytes)
	empty := len(b.log.items) == 0
	b.mu.Unlock()
	if empty {
		return
	}

	msg := h.append(nil, now)
	if gossip {
		if err := b.cfg.Gossip(msg); err != nil {
			b.cfg.log().Debug("bus: events not announced", "err", err)
		}
	}
	for _, p := range to {
		b.cfg.Tell(p.ID, msg) // errors are ignored, because gossip carries the head too
	}
}

// Hear handles a head, the message with which another node announces its newest broadcasts. It
// doesn't block, and doesn't retain msg.
func (b *Bus) Hear(from string, msg []byte) {
	h, err := decodeHead(slices.Clone(msg))
	s := b.streamOf(from, h.boot)
	p, _ := b.cfg.Peer(from)

	b.mu.Lock()
	defer b.mu.Unlock()

	if err != nil {
		b.stats.Malformed++
		return
	}
	if s == nil || s != b.streams[from] {
		return // this boot of the sender isn't known yet; it will repeat the head
	}

	b.lamport.advance(h.lamport)
	s.head = max(s.head, h.last)
	if s.next == 0 && h.quiet > b.maxAge(p) {
		s.next = h.last + 1 - uint64(len(h.items)) // the earlier events are from before this node knew the sender
	}

	// Deliver the events that continue the stream. A pull fetches those after a gap.
	for i := range h.items {
		switch it := &h.items[i]; {
		case s.next == 0 || it.seq < s.next:
		case it.seq == s.next && !s.confirmed && time.Since(it.at) > b.maxAge(p):
			s.next++ // skip it: it was sent before this node knew the sender
		case it.seq == s.next:
			b.deliverLocked(s, it)
		}
	}

	s.wakeDirectLocked()
	b.pullLocked(s, false)
}

// The log keeps the newest events that are within these limits.
const (
	logEvents = 16384
	logBytes  = 16 << 20
	logAge    = 10 * time.Minute
)

// outLog stores this node's most recent broadcasts, for nodes that haven't received them yet.
type outLog struct {
	items []item // oldest first
	bytes int    // total size of items
	last  uint64 // seq of the newest event, even if it has been trimmed; 0 if none was sent
}

// add adds an event with the next number.
func (l *outLog) add(it item) {
	l.last++
	it.seq = l.last
	it.size = 24 + len(it.name) + it.data.Len()

	l.items = append(l.items, it)
	l.bytes += it.size
	l.trim(it.at)
}

// trim removes the events that are beyond a limit.
func (l *outLog) trim(now time.Time) {
	n := 0
	for n < len(l.items) {
		tooMany := len(l.items)-n > logEvents
		tooOld := now.Sub(l.items[n].at) > logAge
		if !tooMany && !tooOld && l.bytes <= logBytes {
			break
		}
		l.bytes -= l.items[n].size
		l.items[n] = item{}
		n++
	}

	l.items = l.items[n:] // append frees the old array once it is full
	if len(l.items) == 0 {
		l.items = nil
	}
}

// first returns the seq of the oldest event in the log or, if it is empty, of the next event.
func (l *outLog) first() uint64 { return l.last + 1 - uint64(len(l.items)) }

// since returns the events whose seq is at least from and that are no older than age, oldest first.
// It stops at limit bytes in total, but returns the first event even if it is larger.
func (l *outLog) since(now time.Time, from uint64, age time.Duration, limit int) []item {
	i := 0
	if f := l.first(); from > f {
		i = int(min(from-f, uint64(len(l.items))))
	}
	for i < len(l.items) && now.Sub(l.items[i].at) > age {
		i++
	}

	end := i
	for end < len(l.items) && (end == i || limit >= l.items[end].size) {
		limit -= l.items[end].size
		end++
	}
	return slices.Clone(l.items[i:end])
}

// tail returns the newest events that fit into limit bytes together. quiet is the age of the event
// just before them, or logAge if the log contains no such event.
func (l *outLog) tail(now time.Time, limit int) (newest []item, quiet time.Duration) {
	i := len(l.items)
	for i > 0 && limit >= l.items[i-1].size {
		i--
		limit -= l.items[i].size
	}

	quiet = logAge
	if i > 0 {
		quiet = min(quiet, now.Sub(l.items[i-1].at))
	}
	return slices.Clone(l.items[i:]), quiet
}
