package guard

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// StreamLimiter limits accepted streams. Above the total limit, new streams wait in the kernel's queue.
// Above the limit per address they are rejected. Loopback is exempt from the latter, because all nodes
// of a host share it.
type StreamLimiter struct {
	guard    *Guard
	counters *Counters
	slots    chan struct{} // semaphore for the accepted streams, of size maxStreams

	mu   sync.Mutex
	open map[*Stream]netip.Addr // the remote addresses of all streams, including dialed ones
}

// NewStreamLimiter returns a StreamLimiter whose streams are checked by g, and count their rejections in counters.
func NewStreamLimiter(g *Guard, counters *Counters) *StreamLimiter {
	return &StreamLimiter{
		guard:    g,
		counters: counters,
		slots:    make(chan struct{}, maxStreams),
		open:     make(map[*Stream]netip.Addr),
	}
}

// Acquire waits for a slot for the next accepted stream. It returns false if ctx ends first. The caller
// passes the slot on with Accepted, or calls Release.
func (l *StreamLimiter) Acquire(ctx context.Context) bool { return wake.Put(ctx, l.slots, struct{}{}) }

// Release releases a slot.
func (l *StreamLimiter) Release() { <-l.slots }

// SlotsInUse returns the number of acquired slots.
func (l *StreamLimiter) SlotsInUse() int { return len(l.slots) }

// Accepted returns an accepted connection as a stream that closes itself after lifetime. If the limits allow no
// further stream, or ctx has ended, it closes the connection and returns nil. Closing releases the slot.
func (l *StreamLimiter) Accepted(ctx context.Context, c net.Conn, lifetime time.Duration) *Stream {
	return l.track(ctx, newStream(c, l.guard, l.counters, false), lifetime)
}

// Dialed wraps a connection that this node opened as a stream that closes itself after lifetime. It
// needs no slot. If ctx has ended, Dialed closes the connection and returns nil.
func (l *StreamLimiter) Dialed(ctx context.Context, c net.Conn, lifetime time.Duration) *Stream {
	return l.track(ctx, newStream(c, l.guard, l.counters, true), lifetime)
}

func (l *StreamLimiter) track(ctx context.Context, s *Stream, lifetime time.Duration) *Stream {
	s.onClosed = func() { l.remove(s) }
	s.limit(lifetime)

	if !l.add(ctx, s) {
		s.Close()
		return nil
	}
	return s
}

// add records an open stream. It returns false if its address has too many accepted streams, and after ctx has
// ended.
func (l *StreamLimiter) add(ctx context.Context, s *Stream) bool {
	from := SourceOf(s.RemoteAddr()).Addr()

	l.mu.Lock()
	defer l.mu.Unlock()

	accepted, unread := 0, 0
	for other, addr := range l.open {
		if other.dialed || addr != from {
			continue
		}
		accepted++
		if !other.started.Load() {
			unread++
		}
	}

	limited := !s.dialed && !from.IsLoopback()
	full := accepted >= maxStreamsPerSource || unread >= MaxUnreadPerSource
	if ctx.Err() != nil || limited && full {
		return false
	}

	l.open[s] = from
	return true
}

// remove forgets a closed stream, and releases the slot of an accepted one.
func (l *StreamLimiter) remove(s *Stream) {
	if !s.dialed {
		l.Release()
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, s)
}

// CloseAll closes all streams. The context of Accepted and Dialed must have ended.
func (l *StreamLimiter) CloseAll() {
	l.mu.Lock()
	all := slices.Collect(maps.Keys(l.open))
	l.mu.Unlock()

	for _, s := range all {
		s.Close()
	}
}
