package wire

import (
	"fmt"
	"time"
)

// maxLinksOnBeat is the most links that send their pings at the same moment, as set by
// Config.UntilBeat. A thousand simultaneous pings would delay tasks.
const maxLinksOnBeat = 16

// startTicks sets the time of the first tick.
func (l *Link) startTicks() {
	l.ticked = l.hub.now()
	l.nextPing = l.ticked + l.untilPing()
	l.scheduleTick()
}

// tick closes a silent or unused link, and sends the regular ping. It repeats that until the link is down.
func (l *Link) tick() {
	now := l.hub.now()
	l.measureSilence(now)

	switch {
	case l.Err() != nil:
		return
	case l.peerIsGone():
		l.fail(fmt.Errorf("connection to host %q: %w for %v", l.peer.Name, ErrSilent, l.silent.Round(l.hub.cfg.KeepAlive)))
		return
	case now >= l.nextPing:
		l.nextPing = now + l.untilPing()
		l.SendLoad()
	}

	l.closeIfUnused(now)
	l.scheduleTick()
}

// untilPing returns the time until the next regular ping.
func (l *Link) untilPing() time.Duration {
	cfg := &l.hub.cfg
	if l.onBeat {
		return cfg.UntilBeat(cfg.KeepAlive)
	}
	return cfg.KeepAlive
}

// scheduleTick sets the time of the next tick. A link ticks between its own pings only while a ping of the other
// node is overdue.
func (l *Link) scheduleTick() {
	keepAlive := l.hub.cfg.KeepAlive

	l.pause = l.nextPing - l.ticked
	if l.silent > keepAlive+keepAlive/4 {
		l.pause = min(l.pause, keepAlive/4)
	}
	l.ticker.Reset(l.pause)
}

// measureSilence updates how long the other node has been silent.
func (l *Link) measureSilence(now time.Duration) {
	keepAlive := l.hub.cfg.KeepAlive
	step := now - l.ticked
	l.ticked = now

	// A late tick means that this process or the machine was suspended. The other node was not
	// silent during that time.
	if step > l.pause+keepAlive/4 {
		step = min(step, keepAlive/2)
	}

	sinceHeard := now - time.Duration(l.heard.Load())
	l.silent = min(l.silent+step, sinceHeard)
}

// peerIsGone reports whether the other node has been silent for too long. After one lease it asks the kernel
// whether the other host still answers. Only tick calls it.
func (l *Link) peerIsGone() bool {
	cfg := &l.hub.cfg
	switch {
	case l.silent < cfg.Lease:
		return false
	case l.silent >= slowLeases*cfg.Lease:
		return true
	}
	return !hostAnswers(l.conn, 2*cfg.KeepAlive)
}
