package membership

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
)

// streamLimiter limits accepted streams. Above the total limit, new streams wait in the kernel's queue.
// Above the limit per address they are rejected. Loopback is exempt from the latter, because all nodes
// of a host share it.
type streamLimiter struct {
	slots chan struct{} // a token per accepted stream; cap is maxStreams

	mu   sync.Mutex
	open map[*stream]netip.Addr // the remote addresses of all streams, including dialed ones
}

func newStreamLimiter() *streamLimiter {
	return &streamLimiter{slots: make(chan struct{}, maxStreams), open: make(map[*stream]netip.Addr)}
}

// add records an open stream. It returns false if its address has too many accepted streams, and after ctx has
// ended.
func (l *streamLimiter) add(ctx context.Context, s *stream) bool {
	from := sourceOf(s.RemoteAddr()).Addr()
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
	if ctx.Err() != nil || !s.dialed && !from.IsLoopback() && (accepted >= maxStreamsPerSource || unread >= maxUnreadPerSource) {
		return false
	}
	l.open[s] = from
	return true
}

// remove forgets a closed stream, and releases the slot of an accepted one.
func (l *streamLimiter) remove(s *stream) {
	if !s.dialed {
		<-l.slots
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, s)
}

// closeAll closes all streams. The context of add must have ended.
func (l *streamLimiter) closeAll() {
	l.mu.Lock()
	all := slices.Collect(maps.Keys(l.open))
	l.mu.Unlock()
	for _, s := range all {
		s.Close()
	}
}
