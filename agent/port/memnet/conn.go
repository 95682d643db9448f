package memnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// BufferBytes is the number of bytes that one direction of a connection holds until they are read.
// Write waits when it is full.
const BufferBytes = 256 << 10

// Conn is one end of a connection. Like those of package net it may be used by several goroutines
// at once.
type Conn struct {
	mu     *sync.Mutex    // that of the Network; guards the fields that are not constant
	host   *Host          // constant
	peer   *Conn          // constant
	local  netip.AddrPort // constant
	remote netip.AddrPort // constant

	// The direction from the peer to here.
	backlog      []segment // written, and waiting for a narrow link
	inTurn       bool      // a part of the backlog is passing the narrow link
	incoming     line[segment]
	delay        time.Duration // of incoming
	received     bytes.Buffer  // arrived, not read
	ended        bool          // the peer's end of stream arrived
	readable     sync.Cond     // received, ended, broken, closed or readDeadline has changed
	readDeadline deadline

	// The direction to the peer, as far as this end knows.
	unread        int       // bytes that the peer has not read: at most BufferBytes
	writing       bool      // a Write is in progress; others wait, so that their bytes do not mix
	finished      bool      // CloseWrite was called
	peerGone      bool      // the peer's Close arrived: it reads no more
	writable      sync.Cond // any of the above, broken, closed or writeDeadline has changed
	writeDeadline deadline

	broken      bool // a reset arrived
	resetOnHeal bool // a reset will arrive when incoming is no longer held
	closed      bool // Close was called here
}

// segment is a part of a stream on its way.
type segment struct {
	data   []byte
	end    bool // no data follows
	closed bool // with end: the sender reads no more
}

// newConns returns the ends of the dialler and of the acceptor.
func newConns(dialer, acceptor *Host, from, to netip.AddrPort) (a, b *Conn) {
	mu := &dialer.network.mu
	a = &Conn{mu: mu, host: dialer, local: from, remote: to}
	b = &Conn{mu: mu, host: acceptor, local: to, remote: from}
	a.peer, b.peer = b, a
	for _, c := range []*Conn{a, b} {
		c.incoming = line[segment]{mu: mu, deliver: c.arrive}
		c.readable.L, c.writable.L = mu, mu
		c.readDeadline.cond, c.writeDeadline.cond = &c.readable, &c.writable
	}
	return a, b
}

// arrive receives a segment, with mu held.
func (c *Conn) arrive(s segment) {
	if c.closed || c.broken {
		return
	}
	if c.isRemote() {
		c.host.machine.traffic.Received.addWrite(len(s.data))
	}

	c.received.Write(s.data)
	c.ended = c.ended || s.end
	c.readable.Broadcast()
	if s.closed {
		c.peerGone = true
		c.writable.Broadcast()
	}
}

// Read reads data that has arrived, also after a reset.
func (c *Conn) Read(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case c.readDeadline.passed():
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		case c.received.Len() > 0:
			n, _ := c.received.Read(b)
			c.peer.unread -= n
			c.peer.writable.Broadcast()
			return n, nil
		case c.ended:
			return 0, io.EOF
		case c.broken:
			return 0, c.opError("read", os.NewSyscallError("read", syscall.ECONNRESET))
		}
		c.readable.Wait()
	}
}

// Write sends b, and waits while BufferBytes are unread.
func (c *Conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.writing && !c.closed && !c.writeDeadline.passed() {
		c.writable.Wait()
	}
	if !c.writing {
		c.writing = true
		defer func() {
			c.writing = false
			c.writable.Broadcast()
		}()
	}
	n := 0
	for {
		switch {
		case c.closed:
			return n, c.opError("write", net.ErrClosed)
		case c.writeDeadline.passed():
			return n, c.opError("write", os.ErrDeadlineExceeded)
		case c.broken:
			return n, c.opError("write", os.NewSyscallError("write", syscall.ECONNRESET))
		case c.finished || c.peerGone:
			return n, c.opError("write", os.NewSyscallError("write", syscall.EPIPE))
		case n == len(b):
			return n, nil
		}
		if room := BufferBytes - c.unread; room > 0 {
			piece := b[n:min(len(b), n+room)]
			c.send(segment{data: piece})
			c.unread += len(piece)
			n += len(piece)
			continue
		}
		c.writable.Wait()
	}
}

// send puts s on the line to the peer. It copies the data unless the peer receives it at once.
func (c *Conn) send(s segment) {
	to := c.peer
	if c.isRemote() {
		c.host.machine.traffic.Sent.addWrite(len(s.data))
	}

	narrow := len(to.lanesLocked()) > 0
	if narrow || to.inTurn || len(to.backlog) > 0 {
		s.data = bytes.Clone(s.data)
		to.backlog = append(to.backlog, s)
		to.takeTurnLocked()
		return
	}

	if !to.incoming.direct(to.delay) {
		s.data = bytes.Clone(s.data)
	}
	to.incoming.put(s, to.delay)
}

// CloseWrite makes the peer read io.EOF after the data that was written.
func (c *Conn) CloseWrite() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	if !c.finished && !c.broken {
		c.finished = true
		c.send(segment{end: true})
		c.writable.Broadcast()
	}
	return nil
}

// Close closes this end. Data that was written still arrives.
func (c *Conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	if !c.broken {
		c.send(segment{end: true, closed: true})
	}
	c.closeLocked()
	return nil
}

// closeLocked closes this end without telling the peer.
func (c *Conn) closeLocked() {
	c.closed = true
	delete(c.host.network.conns, c)
	c.received = bytes.Buffer{} // timers of the process may keep c for long
	c.readDeadline.stop()
	c.writeDeadline.stop()
	c.readable.Broadcast()
	c.writable.Broadcast()
}

// breakLocked handles the arrival of a reset.
func (c *Conn) breakLocked() {
	c.broken = true
	c.incoming.clear()
	c.readable.Broadcast()
	c.writable.Broadcast()
}

// LocalAddr returns the *net.TCPAddr of this end.
func (c *Conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr returns the *net.TCPAddr of the other end.
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline sets both deadlines.
func (c *Conn) SetDeadline(t time.Time) error {
	return c.setDeadlines(t, &c.readDeadline, &c.writeDeadline)
}

// SetReadDeadline sets when Read returns os.ErrDeadlineExceeded; zero is never.
func (c *Conn) SetReadDeadline(t time.Time) error {
	return c.setDeadlines(t, &c.readDeadline)
}

// SetWriteDeadline sets when Write returns os.ErrDeadlineExceeded; zero is never.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	return c.setDeadlines(t, &c.writeDeadline)
}

func (c *Conn) setDeadlines(t time.Time, deadlines ...*deadline) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	for _, d := range deadlines {
		d.set(t)
	}
	return nil
}

func (c *Conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// refreshLocked applies the cuts and the delay between the two ends.
func (c *Conn) refreshLocked() {
	n, from, to := c.host.network, c.peer.host.machine, c.host.machine
	blocked := n.blockedLocked(from, to)
	c.delay = n.delayLocked(from, to)
	c.incoming.hold(blocked)
	if c.resetOnHeal && !blocked {
		c.resetOnHeal = false
		c.breakLocked()
	}
	c.takeTurnLocked()
}

// abortLocked closes c because its process has ended. The other end gets a reset as soon as no cut
// holds it back.
func (c *Conn) abortLocked() {
	if c.closed {
		return // the system still sends the written data
	}
	c.breakLocked()
	c.closeLocked()
	if c.peer.incoming.held {
		c.peer.incoming.clear()
		c.peer.resetOnHeal = true
	} else {
		c.peer.breakLocked()
	}
}
