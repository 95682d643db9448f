package wire

import (
	"fmt"
	"time"
)

// Each link costs both nodes a ping a second. If all hosts of a pool submit to all, their links grow with the square
// of the pool. A node with many links therefore closes those that it does not use. The next task opens a new one.

const (
	// unusedAfter is the time without tasks after which a link may be closed. By then its pings have cost more than a
	// new handshake.
	unusedAfter = 2 * time.Minute
	// keptLinks is the number of links that stay open, even if they are unused.
	keptLinks = 16
)

// errUnused is the reason for closing an unused link. It uses the code of ErrTooManyLinks, which
// all versions treat as a broken link rather than a stopped agent. An offer that is in flight
// during the close therefore continues on the next link.
var errUnused = fmt.Errorf("unused for %v, and %w", unusedAfter, ErrTooManyLinks)

// noteUse records a received frame, if it shows that the link is in use.
func (l *Link) noteUse(t frameType) {
	isUse := t == typeOffer || t == typeResult || t == typeCall
	if isUse && !l.used.Load() {
		l.used.Store(true)
	}
}

// closeIfUnused closes a link that has carried no task for unusedAfter, if Config.Needed says that it
// isn't needed and more than keptLinks links are up. Only tick calls it.
func (l *Link) closeIfUnused(now time.Duration) {
	h := l.hub
	wasUsed := l.used.Swap(false)
	if wasUsed {
		l.lastUse = now
	}
	if now-l.lastUse < unusedAfter {
		return
	}

	l.lastUse = now
	mayClose := h.cfg.Needed != nil && l.peer.Node != h.cfg.Self.Node
	if !mayClose || h.cfg.Needed(l.peer.Node) {
		return
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hasSpareLinksLocked() {
		l.Close(errUnused)
	}
}

// hasSpareLinksLocked reports whether more than keptLinks links to other nodes are up.
func (h *Hub) hasSpareLinksLocked() bool {
	n := 0
	for node, l := range h.links {
		if node != h.cfg.Self.Node && l.usable() {
			n++
		}
		if n > keptLinks {
			return true
		}
	}
	return false
}
