package port

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/scagent/scagent/membership/backoff"
)

// LinkMagic is the first byte of a link, which is a connection that carries tasks.
const LinkMagic = 0x5C

// tlsHandshake is the first byte of a TLS connection: the content type of its first record (RFC
// 8446, section 5.1).
const tlsHandshake = 0x16

// Sort is the protocol of a connection.
type Sort int

// The sorts of connections.
const (
	SortGossip Sort = iota // memberlist's streams
	SortLink               // connections that carry tasks
	SortHTTP               // plain HTTP
	SortTLS                // any of the above within TLS
	SortCalled             // requested by this node, see Port.Expect
	sorts      = iota
)

// String returns the name of the sort.
func (s Sort) String() string {
	return nameOf("sort", int(s), "gossip", "link", "http", "tls", "called")
}

// nameOf returns the name of a value of an enumeration.
func nameOf(enum string, value int, names ...string) string {
	if value < 0 || value >= len(names) {
		return fmt.Sprintf("%s(%d)", enum, value)
	}
	return names[value]
}

// sortOf returns the sort of connections that begin with the byte first.
func sortOf(first byte) Sort {
	switch {
	case first == tlsHandshake:
		return SortTLS
	case 'A' <= first && first <= 'Z':
		return SortHTTP
	case first == LinkMagic:
		return SortLink
	case first == CallMagic:
		return SortCalled
	}
	return SortGossip
}

// accept accepts connections until the listener is closed.
func (p *Port) accept(tcp net.Listener) {
	pauses := backoff.Pauses{First: 5 * time.Millisecond, Max: time.Second}
	pause := time.Duration(0)
	for {
		c, err := tcp.Accept()
		if err == nil {
			pause = 0
			p.admit(c)
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}

		// Most likely no file descriptor is free. The connection waits in the system's queue, and
		// trying again at once would only use CPU time.
		p.counts.acceptErrors.Add(1)
		if pause == 0 {
			p.config.log().Warn("port: can't accept connections, trying again", "err", err)
		}

		pause = pauses.Next(pause)
		select {
		case <-time.After(pause):
		case <-p.ctx.Done():
			return
		}
	}
}

// admit starts a goroutine that identifies c's protocol. It refuses c if its source isn't allowed,
// or if too many connections from that source are still unidentified.
func (p *Port) admit(c net.Conn) {
	if p.config.Allow != nil && !p.config.Allow(addrPortOf(c.RemoteAddr()).Addr()) {
		p.refuse(c, RefusedOffLink)
		return
	}
	if reason, ok := p.strangers.Enter(c); !ok {
		p.refuse(c, reason)
		return
	}
	p.wg.Go(func() { p.sort(c) })
}

// sort identifies c's protocol, and hands c to the listener for that protocol or to the Expected
// that is waiting for it. Until then, c counts against the limits on strangers.
func (p *Port) sort(c net.Conn) {
	sorted, sort, token, err := p.identify(c)

	_, secured := sorted.(*tls.Conn)
	plain := err == nil && p.config.TLS != nil && !secured && sort != SortCalled
	if plain {
		p.refusePlain(sorted, sort) // before Leave, because the answer takes a moment
	}

	expelled := p.strangers.Leave(c)
	switch {
	case plain: // closed by refusePlain
	case expelled:
		p.refuse(c, RefusedStrangers)
	case err != nil:
		p.refuse(c, reasonOf(sort, err))
	case p.config.DirectOnly && sort != SortHTTP && !isDirect(c):
		p.refuse(c, RefusedHops)
	case sort == SortTLS:
		p.refuse(c, RefusedTLS)
	case sort == SortCalled:
		if claimed := p.claim(sorted, token); !claimed {
			p.refuse(c, RefusedToken)
		}
	default:
		if reason, ok := p.listeners[sort].push(sorted); !ok {
			p.refuse(sorted, reason)
		}
	}
}

// identify waits for the first byte of c. It also reads the token of an expected connection, and
// performs the TLS handshake if Config.TLS is set. It returns the connection to continue with.
// Unless a token or a handshake has consumed it, the first byte is still unread.
func (p *Port) identify(c net.Conn) (sorted net.Conn, sort Sort, token Token, err error) {
	if err := c.SetReadDeadline(time.Now().Add(p.config.FirstByteTimeout)); err != nil {
		return c, sort, token, err
	}

	first, sorted, err := firstByte(c)
	if err != nil {
		return c, sort, token, err
	}

	sort = sortOf(first)
	p.counts.sorted[sort].Add(1)
	if sort == SortCalled {
		token, err = readToken(sorted)
	}
	if err == nil {
		err = c.SetReadDeadline(time.Time{})
	}

	if err == nil && sort == SortTLS && p.config.TLS != nil {
		sorted, sort, err = p.handshake(sorted)
		if err == nil {
			p.counts.sorted[sort].Add(1)
		}
	}
	return sorted, sort, token, err
}

// reasonOf returns the reason to refuse a connection that identify could not identify.
func reasonOf(sort Sort, err error) Reason {
	switch {
	case sort == SortTLS:
		return RefusedHandshake
	case errors.Is(err, errNoToken):
		return RefusedToken
	case isTimeout(err):
		return RefusedSilent
	}
	return RefusedGone
}

// isDirect reports whether c reached this host without passing a router. If the system doesn't
// report the TTL, it returns true, unless the TTL may be missing because of a flood of connections
// (see synIsMissing).
func isDirect(c net.Conn) bool {
	hops, known := ArrivalHops(c)
	if known {
		return hops == fullHops
	}
	return !synIsMissing(c)
}

// refuse closes c at once and counts the reason.
func (p *Port) refuse(c net.Conn, reason Reason) {
	p.counts.refused[reason].Add(1)
	drop(c)
	if reason.isLimit() {
		p.refusals.Do(func() {
			p.config.log().Warn("port: too many connections, closed one",
				"limit", reason, "from", c.RemoteAddr(), "total", p.counts.refused[reason].Load())
		})
	}
}

// drop closes c, with a TCP reset if possible, so that a flood of connections leaves no state
// behind in the kernel. It bypasses TLS and closes the underlying connection, because TLS would
// wait for seconds to send its last message to a peer that isn't reading.
func drop(c net.Conn) {
	if t, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = t.NetConn()
	}
	if t, ok := c.(interface{ SetLinger(seconds int) error }); ok {
		_ = t.SetLinger(0)
	}
	c.Close()
}

// dropAll drops every connection in queue. Nothing may be sent to the queue any more.
func dropAll(queue chan net.Conn) {
	for {
		select {
		case c := <-queue:
			drop(c)
		default:
			return
		}
	}
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}
