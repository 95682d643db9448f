package bus

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/wake"
)

// pullPauses is the backoff after a failed pull.
var pullPauses = backoff.Pauses{First: 100 * time.Millisecond, Max: 5 * time.Second}

// stream is the state of the events that this node receives from one sender.
type stream struct {
	direct packet.Window // numbers of the direct events received, to detect duplicates

	// The remaining fields are about the sender's broadcasts.
	peer Peer
	next uint64 // seq of the event to deliver next, or 0 if not known yet
	head uint64 // the newest seq that this node has heard of

	// confirmed is true once the sender has answered a pull, and the answer showed that next isn't
	// beyond its newest event. Gossip can be forged, and without this check a forged first head
	// would block all of the sender's events.
	confirmed bool

	pulling  bool
	urgent   bool          // a direct event waits for the events that are missing
	wake     wake.Signal   // there is more to pull, or it became urgent
	advanced chan struct{} // closed and set to nil when next may have grown; nil if nobody is waiting
}

const (
	maxStreams = 1024 // above this number, streams of nodes that left are removed
	// windowWords is the size of stream.direct: 64 events for each word.
	windowWords = 1024
	maxPulls    = 16 // maximum number of concurrent pulls
	// slack is how much earlier the sender may have learnt of this node than this node learnt of
	// the sender.
	slack = 10 * time.Second

	// knownWithin is how long a direct event waits for its sender to appear in the member list, and
	// knownAgain is how often it checks.
	knownWithin = 5 * time.Second
	knownAgain  = 50 * time.Millisecond

	pullBytes     = 1 << 20 // maximum size of a pull's response, unless a single event is larger
	pullTimeout   = 30 * time.Second
	pullSpread    = time.Millisecond // per node, the range of the random delay before a pull
	confirmSpread = 5 * time.Second  // extra range of that delay when a pull only confirms the head
)

// maxAge returns the age of the oldest event from p that this node must still receive. Events are
// meant for the nodes that were in the pool when they were sent.
func (b *Bus) maxAge(p Peer) time.Duration { return min(p.Known, time.Since(b.began)) + slack }

// streamOf returns the stream of events from the given boot of a node, and creates it if necessary.
// It returns nil if the node isn't in the pool, or has a different boot.
func (b *Bus) streamOf(node, boot string) *stream {
	b.mu.Lock()
	defer b.mu.Unlock()

	p, ok := b.cfg.Peer(node)
	if !ok || p.Boot != boot {
		return nil
	}

	s := b.streams[p.ID]
	if s == nil || s.peer.Boot != p.Boot {
		if s == nil && len(b.streams) >= maxStreams {
			maps.DeleteFunc(b.streams, func(id string, _ *stream) bool {
				_, present := b.cfg.Peer(id)
				return !present
			})
		}
		s = &stream{peer: p, direct: packet.NewWindow(windowWords), wake: wake.New()}
		b.streams[p.ID] = s
	}
	return s
}

// wakeDirectLocked wakes the direct events that wait for earlier ones. Bus.mu must be held.
func (s *stream) wakeDirectLocked() {
	if s.advanced != nil {
		close(s.advanced)
		s.advanced = nil
	}
}

func (b *Bus) deliverLocked(s *stream, it *item) {
	s.next = it.seq + 1
	b.lamport.advance(it.lamport)
	b.stats.Received++
	b.cfg.Deliver(Event{Name: it.name, From: s.peer.ID, Lamport: it.lamport, Data: it.data, Boot: s.peer.Boot, Number: it.seq})
}

// missing reports whether this node has heard of events that it has not received.
func (s *stream) missing() bool { return s.next <= s.head }

// pullLocked starts to request events from the sender if some are missing, or if the sender has
// not confirmed its head.
func (b *Bus) pullLocked(s *stream, urgent bool) {
	complete := !s.missing() && s.confirmed
	if complete || b.ctx.Err() != nil {
		return
	}

	s.urgent = s.urgent || urgent
	if s.pulling {
		s.wake.Send()
		return
	}
	s.pulling = true
	b.wg.Go(func() { b.pull(s) })
}

// pull requests events until none is missing, or the sender is gone.
func (b *Bus) pull(s *stream) {
	ctx, cancel := b.cfg.While(b.ctx, s.peer.ID)
	defer cancel()

	var pause time.Duration
	for {
		b.awaitTurn(ctx, s)
		err := b.pullOnce(ctx, s)

		b.mu.Lock()
		b.stats.Pulls++
		if err != nil {
			b.stats.PullErrors++
		}
		s.pulling = (s.missing() || !s.confirmed) && ctx.Err() == nil && b.streams[s.peer.ID] == s
		pulling := s.pulling
		b.mu.Unlock()

		if !pulling {
			return
		}
		if err == nil {
			pause = 0
			continue
		}

		b.cfg.log().Debug("bus: events not fetched", "node", s.peer.ID, "err", err)
		pause = pullPauses.Next(pause)
		wake.Wait(ctx, time.After(backoff.Jitter(pause)))
	}
}

// awaitTurn waits for a random time before a pull, unless it is urgent. All nodes notice at the
// same time that events are missing, and a later pull returns more of them.
func (b *Bus) awaitTurn(ctx context.Context, s *stream) {
	spread := pullSpread * time.Duration(2+b.cfg.Count())
	turn := rand.N(spread)
	began := time.Now()
	for {
		b.mu.Lock()
		urgent := s.urgent
		wait := turn
		if !s.missing() {
			wait += turn * time.Duration(confirmSpread/spread)
		}
		s.urgent = false
		b.mu.Unlock()

		wait -= time.Since(began)
		if urgent || wait <= 0 {
			return
		}
		select {
		case <-time.After(wait):
			return
		case <-s.wake:
		case <-ctx.Done():
			return
		}
	}
}

// pullOnce requests events from the sender, and delivers them.
func (b *Bus) pullOnce(ctx context.Context, s *stream) error {
	if !wake.Put(ctx, b.pulls, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-b.pulls }()

	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()

	b.mu.Lock()
	from, head := s.next, s.head
	b.mu.Unlock()

	url := fmt.Sprintf("http://%s%slog?boot=%s&from=%d", s.peer.ID, Path, s.peer.Boot, from)
	if from == 0 {
		p, ok := b.cfg.Peer(s.peer.ID)
		if !ok {
			return ErrGone
		}
		url += fmt.Sprintf("&age=%d", b.maxAge(p).Milliseconds())
	}

	res, body, err := b.exchange(ctx, http.MethodGet, url, nil, 2*MaxDataBytes)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.200q", res.Status, body)
	}
	return b.deliverAnswer(s, from, head, body)
}

// deliverAnswer decodes the response to a pull, and delivers its events. from and head are the
// stream's next and head at the time when pullOnce began; gossip may have delivered some of the
// events since then. The response has this layout:
//
//	size     field
//	uvarint  first: seq of the first event in this response, or last + 1 if there is none
//	uvarint  last: seq of the sender's newest event
//	...      events
func (b *Bus) deliverAnswer(s *stream, from, head uint64, body []byte) error {
	r := newReader(body)
	first, last := r.uvarint(), r.uvarint()

	var items []item
	for len(r.Rest) > 0 {
		it := r.item()
		if !r.Bad && it.seq != first+uint64(len(items)) {
			r.Fail()
		}
		if 2*it.data.Len() < len(body) { // otherwise a stored event would keep the whole body in memory
			it.data = message.Encoded(message.EncodingOf(it.data), bytes.Clone(message.BytesOf(it.data)))
		}
		items = append(items, it)
	}

	n := uint64(len(items))
	consistent := first != 0 && first+n <= last+1
	if n > 0 {
		consistent = consistent && first >= from
	} else {
		consistent = consistent && first == last+1
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	if r.Bad || !consistent {
		b.stats.Malformed++
		return errMalformed
	}
	if b.streams[s.peer.ID] != s {
		return nil // the sender has restarted
	}
	if from > last+1 { // the first head was forged
		s.next = 0
		s.head = last
		return nil
	}

	s.confirmed = true
	s.next = cmp.Or(s.next, first)
	if n == 0 && s.head == head { // the head was forged
		s.head = last
	}
	s.head = max(s.head, last)

	// Report the events that the sender no longer has.
	if first > s.next {
		missed := first - s.next
		s.next = first
		b.stats.Missed += missed
		b.cfg.Deliver(Event{From: s.peer.ID, Missed: missed})
	}

	for i := range items {
		if items[i].seq == s.next {
			b.deliverLocked(s, &items[i])
		}
	}
	s.wakeDirectLocked()
	return nil
}

// awaitEarlier waits until this node has received the sender's broadcasts up to seq, or as many of
// them as the sender still has. It returns false if ctx ends first, or if this node doesn't know
// the sender.
func (b *Bus) awaitEarlier(ctx context.Context, node, boot string, seq uint64) bool {
	s := b.awaitSender(ctx, node, boot)
	if s == nil {
		return false
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	s.head = max(s.head, seq)
	for first := true; s.next <= seq && (first || s.missing()); first = false {
		if s.advanced == nil {
			s.advanced = make(chan struct{})
		}
		advanced := s.advanced
		b.pullLocked(s, true)
		b.mu.Unlock()
		wake.Wait(ctx, advanced)
		b.mu.Lock()
		if ctx.Err() != nil || b.streams[node] != s {
			return false
		}
	}
	return true
}

// awaitSender returns the stream of a sender, or nil if this node does not know the sender
// within knownWithin. An event of a node that has just joined or restarted can arrive before
// gossip about it.
func (b *Bus) awaitSender(ctx context.Context, node, boot string) (s *stream) {
	wake.Until(ctx, knownAgain, knownWithin, func() bool {
		s = b.streamOf(node, boot)
		return s != nil
	})
	return s
}
