package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// dialTimeout limits one dial, even if its callers would wait longer.
const dialTimeout = 15 * time.Second

// dialing is a dial in progress. All callers of Connect share it.
type dialing struct {
	node   string
	cancel context.CancelFunc

	once sync.Once
	done chan struct{} // closed when link or err is set
	link *Link
	err  error

	// Guarded by Hub.mu.
	callers int  // waiting callers; the last one to give up cancels the dial
	greeted bool // the hello was sent, or is being sent
}

// finish passes the outcome to the callers of Connect. Only the first call has an effect.
func (d *dialing) finish(l *Link, err error) {
	d.once.Do(func() {
		d.link = l
		d.err = err
		close(d.done)
	})
}

// Connect returns the existing link to the node or a new one. The hub makes one dial at a time
// for each node, and all callers share its outcome. ctx limits the wait. Most errors wrap the error
// of Dial (syscall.ECONNREFUSED, ...), the cause of ctx, or an error of this package. The node may
// be this node itself. Connect blocks and must not be called from a handler.
func (h *Hub) Connect(ctx context.Context, node string) (*Link, error) {
	l, d, err := h.linkOrDial(node)
	if d != nil {
		select {
		case <-d.done:
			l = d.link
			err = d.err
		case <-ctx.Done():
			h.giveUp(d)
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("connect to host %q: %w", node, err)
	}

	return l.wait(ctx)
}

// wait returns the link after Events.Up has returned.
func (l *Link) wait(ctx context.Context) (*Link, error) {
	select {
	case <-l.ready:
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to host %q: %w", l.peer.Node, context.Cause(ctx))
	}

	if err := l.Err(); err != nil {
		return nil, err
	}
	return l, nil
}

// usable reports whether the link is up and Events.Up has returned.
func (l *Link) usable() bool {
	select {
	case <-l.ready:
		return l.Err() == nil
	default:
		return false
	}
}

// linkOrDial returns the link to the node, or else the dial for which the caller now waits. It starts one if necessary.
func (h *Hub) linkOrDial(node string) (*Link, *dialing, error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	l := h.links[node]
	d := h.dials[node]
	switch {
	case l != nil && l.Err() == nil:
		return l, nil, nil
	case h.closed:
		return nil, nil, ErrClosed
	case !h.started:
		return nil, nil, errors.New("the hub is not started")
	case d != nil:
		d.callers++
		return nil, d, nil
	case h.cfg.Dial == nil && node != h.cfg.Self.Node:
		return nil, nil, errors.New("this host can't open connections, and the other host hasn't connected to it")
	case l == nil && len(h.links) >= h.cfg.MaxLinks:
		return nil, nil, fmt.Errorf("%w: %d here", ErrTooManyLinks, h.cfg.MaxLinks)
	}

	ctx, cancel := context.WithTimeout(h.ctx, dialTimeout)
	d = &dialing{
		node:    node,
		cancel:  cancel,
		done:    make(chan struct{}),
		callers: 1,
	}
	h.dials[node] = d
	h.wg.Go(func() { h.dial(ctx, d) })
	return nil, d, nil
}

// giveUp ends the wait of one caller for a dial.
func (h *Hub) giveUp(d *dialing) {
	h.mu.Lock()
	defer h.mu.Unlock()

	d.callers--
	if d.callers == 0 && h.dials[d.node] == d {
		d.cancel()
		delete(h.dials, d.node) // the next caller need not wait until this dial has ended
	}
}

// dial opens a connection to the node, does the handshake and runs the link.
func (h *Hub) dial(ctx context.Context, d *dialing) {
	defer d.cancel()

	l, err := h.open(ctx, d)
	if errors.Is(err, ErrCollision) {
		// The other node has already sent the hello of its own dial. Wait for that link.
		select {
		case <-d.done:
		case <-ctx.Done():
		case <-time.After(handshakeTimeout):
		}
	}

	h.mu.Lock()
	if h.dials[d.node] == d {
		delete(h.dials, d.node)
	}
	h.mu.Unlock()

	d.finish(l, err)
	if l != nil {
		l.run()
	}
}

// open dials the node and does the handshake.
func (h *Hub) open(ctx context.Context, d *dialing) (*Link, error) {
	if d.node == h.cfg.Self.Node {
		return h.openSelf()
	}

	conn, err := h.cfg.Dial(ctx, d.node)
	if err != nil {
		return nil, cause(ctx, err)
	}

	h.mu.Lock()
	if ctx.Err() != nil { // ctx is also cancelled if addLocked has accepted a link from that node
		h.mu.Unlock()
		conn.Close()
		return nil, cause(ctx, ErrCollision)
	}
	d.greeted = true
	self := h.nextHello()
	h.mu.Unlock()

	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	stop := context.AfterFunc(ctx, func() { hangUp(conn) })
	peer, err := greet(conn, self, d.node)
	if err == nil {
		err = h.check(conn, peer)
	}
	interrupted := !stop()
	if interrupted && err == nil {
		err = ctx.Err()
	}

	h.mu.Lock()
	d.greeted = false
	var l *Link
	if err == nil {
		l, err = h.addLocked(conn, peer, true)
	}
	h.mu.Unlock()

	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("at %s: %w", conn.RemoteAddr(), cause(ctx, err))
	}

	h.dialed.Add(1)
	return l, nil
}

// cause adds the cause of an ended context to err.
func cause(ctx context.Context, err error) error {
	if c := context.Cause(ctx); c != nil && !errors.Is(err, c) {
		return fmt.Errorf("%w: %w", c, err)
	}
	return err
}

// listen accepts connections until the listener is closed.
func (h *Hub) listen() {
	for {
		conn, err := h.cfg.Listener.Accept()
		if err != nil {
			return
		}
		h.receive(conn)
	}
}

// receive starts the handshake for an accepted connection.
func (h *Hub) receive(conn net.Conn) {
	h.mu.Lock()
	admitted := !h.closed && h.handshakes < maxHandshakes
	if admitted {
		h.handshakes++
		h.wg.Go(func() { h.answer(conn) })
	}
	h.mu.Unlock()

	if !admitted {
		h.refused.Add(1)
		conn.Close()
	}
}

// answer does the acceptor's half of the handshake and runs the link.
func (h *Hub) answer(conn net.Conn) {
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	stop := context.AfterFunc(h.ctx, func() { hangUp(conn) })
	peer, err := h.readDialer(conn)
	stop()

	h.mu.Lock()
	h.handshakes--
	var l *Link
	var self *hello
	if err == nil {
		self = h.nextHello()
		l, err = h.addLocked(conn, peer, false)
	}
	h.mu.Unlock()

	if err != nil {
		h.refuse(conn, err)
		return
	}

	h.accepted.Add(1)
	if _, err := conn.Write(appendHello(nil, self)); err != nil {
		l.fail(fmt.Errorf("connection to host %q: %w", peer.Name, err))
	}

	l.run()
}

// readDialer reads the hello of a dialer, and checks it.
func (h *Hub) readDialer(conn net.Conn) (*hello, error) {
	if err := readPreamble(conn); err != nil {
		return nil, err
	}

	peer, err := readHello(conn)
	if err != nil {
		return nil, err
	}

	self := &hello{Hello: h.cfg.Self, min: minVersion, max: maxVersion}
	if err := peer.checkCompatible(self); err != nil {
		return nil, err
	}
	return peer, h.check(conn, peer)
}

// refuse closes a connection. If the dialer speaks the protocol, it receives the reason.
func (h *Hub) refuse(conn net.Conn, err error) {
	h.refused.Add(1)

	if !errors.Is(err, ErrNotALink) {
		conn.Write(appendClose(nil, err)) // best effort; the connection is closed anyway
	}
	conn.Close()

	if !errors.Is(err, ErrCollision) {
		h.cfg.log().Debug("wire: link refused", "addr", conn.RemoteAddr(), "error", err)
	}
}

// nextHello returns the next hello of this node.
func (h *Hub) nextHello() *hello {
	return &hello{
		Hello:  h.cfg.Self,
		min:    minVersion,
		max:    maxVersion,
		serial: h.serial.Add(1),
	}
}

// addLocked creates the link to peer, replacing any older link. It returns ErrCollision if both
// nodes dialled at once and the other connection wins. That happens in two cases:
//   - This node has also sent its hello, and has the smaller id, so the other node will accept this
//     node's connection. A dial that hasn't sent its hello yet may never reach the other node, so
//     addLocked cancels that dial instead.
//   - The peer sent this hello before the hello of the existing link, which is kept.
func (h *Hub) addLocked(conn net.Conn, peer *hello, dialed bool) (*Link, error) {
	old := h.links[peer.Node]
	d := h.dials[peer.Node]
	ownHelloSent := !dialed && d != nil && d.greeted
	oldIsUp := old != nil && old.Err() == nil
	helloIsStale := oldIsUp && old.peer.Boot == peer.Boot && old.peer.serial > peer.serial

	switch {
	case ownHelloSent && h.cfg.Self.Node < peer.Node:
		return nil, ErrCollision
	case h.closed:
		return nil, ErrClosed
	case helloIsStale:
		return nil, ErrCollision
	case old == nil && len(h.links) >= h.cfg.MaxLinks:
		return nil, fmt.Errorf("%w: %d at %q", ErrTooManyLinks, h.cfg.MaxLinks, h.cfg.Self.Name)
	}

	l := newLink(h, conn, peer, dialed)
	h.links[peer.Node] = l
	l.prev = old

	// The callers that wait for this node's own dial get the accepted link.
	if d != nil && !dialed {
		delete(h.dials, peer.Node)
		d.finish(l, nil)
		if !d.greeted {
			d.cancel()
		}
	}
	return l, nil
}

// A node that is both master and worker has a link to itself, so that neither role needs a special
// case. The two ends of this link are two Links of one hub. The master uses the near end, which
// Connect returns and Events reports. The worker uses the far end, for which Events.Up and
// Config.Opened are not called.

// openSelf creates both ends of this node's link to itself. It starts the worker's (far) end, and
// returns the master's (near) end.
func (h *Hub) openSelf() (*Link, error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.closed {
		return nil, ErrClosed
	}

	a, b := net.Pipe()
	near := newLink(h, a, h.nextHello(), true)
	far := newLink(h, b, h.nextHello(), false)
	near.peer.rights = AllRights
	far.peer.rights = AllRights
	far.workerEnd = true
	near.far = far

	near.prev = h.links[h.cfg.Self.Node]
	h.links[h.cfg.Self.Node] = near
	h.wg.Go(far.run)
	return near, nil
}
