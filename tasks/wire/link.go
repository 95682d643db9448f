package wire

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Link is the connection between two nodes. Its methods may be called from any
// goroutine, and from handlers.
//
// All Send methods except SendOutput return at once. They queue the frame in memory for the
// link's writer. An error means that the frame was not queued. Success does not mean that it
// has arrived.
type Link struct {
	hub       *Hub
	conn      net.Conn
	raw       syscall.RawConn // conn's socket; nil if conn isn't a plain TCP connection
	peer      hello
	dialed    bool          // this node opened the connection
	workerEnd bool          // this is the worker's end of the node's link to itself; see openSelf
	far       *Link         // on the master's end of the node's link to itself, the worker's end
	prev      *Link         // the link that this one replaces; nil once its Events.Down was called
	ready     chan struct{} // closed after Events.Up
	written   chan struct{} // closed when nothing more is written
	ended     chan struct{} // closed after Events.Down

	traffic *counters    // Hub.traffic, unless the link is to this node itself
	heard   atomic.Int64 // hub clock of the last read
	rtt     atomic.Int64 // smoothed, in nanoseconds; 0 until measured
	minRTT  atomic.Int64 // in nanoseconds; 0 until measured
	used    atomic.Bool  // set by noteUse if the link was used since the last tick
	ticker  *time.Timer  // calls tick
	onBeat  bool         // its pings follow Config.UntilBeat; constant

	// Only tick uses these.
	ticked   time.Duration // hub clock of the last tick
	pause    time.Duration // the time from the last tick until the next is due
	silent   time.Duration // how long nothing has been received
	nextPing time.Duration // hub clock when the next regular ping is due
	lastUse  time.Duration // hub clock when the link was last used, or checked for that

	// Only the reader uses these.
	offer    Offer
	outcome  tasks.Outcome
	burst    Burst
	fault    fault                    // for the next result
	cause    keyedCause               // for the next result
	cost     keyedCost                // for the next result
	temp     keyedDetails             // for the next result
	saved    *tasks.CheckpointResults // for the next copy of a checkpoint
	prospect keyedProspect            // for the next step of a preparation
	listType frameType                // the type of a partly received list; 0 if there is none
	keys     []Key                    // the elements received so far, for a list of keys
	states   []AttemptState           // the same for a state list
	held     []Held                   // the same for a reattach list

	// mu guards the fields below. It is held while a frame is copied, but never during I/O or a
	// callback. work wakes the writer, and room wakes the callers of SendOutput.
	mu      sync.Mutex
	work    sync.Cond
	room    sync.Cond
	err     error // why the link is down; nil while it is up
	closing error // the reason that the writer sends before it ends; nil unless Close was called

	control     []byte           // pending control frames
	acks        []Key            // pending acks, which are sent after the pending control frames
	flushAcks   bool             // acks are sent at once, even without another frame
	weight      int              // total size of the results that acks confirm
	waiting     bool             // the writer waits for work
	directWrite bool             // a sender writes in place of the writer
	wrote       time.Duration    // hub clock when the last batch was written
	last        int              // length of that batch
	bulk        bytes.Buffer     // pending output frames, and results behind them
	withOutput  map[Key]struct{} // attempts that may have output in bulk
	spare       []byte           // the writer's other buffer, while it is not writing
	writing     int              // length of the batch that is being written
	sentTerms   Terms            // the terms of the last offer sent
	pingDue     bool
	echo        uint64        // stamp to return in the next ping; 0: none
	echoAt      time.Duration // hub clock when the stamp arrived
	echoed      bool          // the other node has returned a stamp

	writes       uint64 // system calls
	directWrites uint64 // how many of them were made by senders
}

// newLink returns a link that does not run yet. The caller holds Hub.mu.
func newLink(h *Hub, conn net.Conn, peer *hello, dialed bool) *Link {
	l := &Link{
		hub:        h,
		conn:       conn,
		peer:       *peer,
		dialed:     dialed,
		onBeat:     h.cfg.UntilBeat != nil && len(h.links) < maxLinksOnBeat,
		ready:      make(chan struct{}),
		written:    make(chan struct{}),
		ended:      make(chan struct{}),
		withOutput: make(map[Key]struct{}),
		traffic:    new(counters),
		pingDue:    true, // the first ping goes out at once
	}
	l.work.L = &l.mu
	l.room.L = &l.mu
	if c, ok := conn.(*net.TCPConn); ok {
		l.raw, _ = c.SyscallConn() // an error means that it is already closed
	}

	now := h.now()
	l.heard.Store(int64(now))
	l.lastUse = now
	l.ticker = time.AfterFunc(time.Hour, l.tick) // run sets the time

	if peer.Node != h.cfg.Self.Node {
		l.traffic = &h.traffic
	}
	return l
}

// Peer returns the identity of the other node.
func (l *Link) Peer() Hello { return l.peer.Hello }

// RemoteAddr returns the address of the other node.
func (l *Link) RemoteAddr() net.Addr { return l.conn.RemoteAddr() }

// Conn returns the connection, for example for its TLS state. The caller must not read, write
// or close it.
func (l *Link) Conn() net.Conn { return l.conn }

// Err returns why the link is down, nil while it is up.
func (l *Link) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// RTT returns the smoothed round-trip time, or 0 if it is not known yet.
func (l *Link) RTT() time.Duration { return time.Duration(l.rtt.Load()) }

// MinRTT returns the shortest round-trip time so far, or 0 if none is known yet.
func (l *Link) MinRTT() time.Duration { return time.Duration(l.minRTT.Load()) }

// LastHeard returns when something was last received.
func (l *Link) LastHeard() time.Time { return l.hub.epoch.Add(time.Duration(l.heard.Load())) }

// Close ends the link and returns at once. From now on sending fails. Pending frames are still
// written, for at most a second, and after them the text of err, which the other node receives as a
// *PeerError. A nil err stands for ErrClosed.
func (l *Link) Close(err error) {
	err = cmp.Or(err, ErrClosed)

	l.mu.Lock()
	if l.err == nil {
		l.err = err
		l.closing = err
		l.conn.SetDeadline(time.Now().Add(goodbyeTimeout))
	}
	l.mu.Unlock()

	l.work.Signal()
	l.room.Broadcast()
}

// Written returns a channel that is closed once the link has ended and its last frames have been
// written or dropped.
func (l *Link) Written() <-chan struct{} { return l.written }

// fail ends the link and drops all pending frames. If the link already has an error, that error is
// kept.
func (l *Link) fail(err error) {
	l.mu.Lock()
	l.err = cmp.Or(l.err, err)
	l.closing = nil
	l.control = nil
	l.bulk = bytes.Buffer{}
	l.mu.Unlock()

	hangUp(l.conn)
	l.work.Signal()
	l.room.Broadcast()
}

// hangUp closes a connection at once. It closes the socket first, because TLS would otherwise wait
// until its close message is sent.
func hangUp(conn net.Conn) {
	innermost(conn).Close()
	conn.Close()
}

// innermost returns the socket below conn, for example below TLS.
func innermost(conn net.Conn) net.Conn {
	for {
		outer, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return conn
		}
		conn = outer.NetConn()
	}
}

// run starts the writer and reads until the link is down. It is the only goroutine that calls
// the handlers, and one of Hub.wg.
func (l *Link) run() {
	l.mu.Lock()
	if l.err == nil {
		l.conn.SetDeadline(time.Time{}) // clear the handshake's deadline
	}
	l.mu.Unlock()
	tune(l.conn)

	// The link that this one replaces must be down before this one is up.
	if l.prev != nil {
		l.prev.fail(fmt.Errorf("connection to host %q: %w", l.peer.Name, ErrReplaced))
		<-l.prev.ended
		l.prev = nil
	}

	h := l.hub
	peer := &l.peer
	if !l.workerEnd {
		h.cfg.log().Debug("wire: link up",
			"node", peer.Node, logs.Quoted("name", peer.Name), "boot", peer.Boot, "addr", l.RemoteAddr(), "dialed", l.dialed)
		if h.cfg.Opened != nil {
			h.cfg.Opened(peer.Node)
		}
		h.cfg.Events.Up(l)
	}
	close(l.ready)

	l.startTicks()
	defer l.ticker.Stop()

	go func() {
		defer close(l.written)
		l.write()
	}()

	err := l.read()
	if h.countViolation(err) {
		l.Close(err) // the other node logs the reason
		<-l.written
	}
	l.fail(fmt.Errorf("connection to host %q: %w", l.peer.Name, err))
	<-l.written

	logEnd := h.cfg.log().Info
	if isRoutineEnd(l.Err()) {
		logEnd = h.cfg.log().Debug
	}
	logEnd("wire: link down", logs.Quoted("name", peer.Name), "error", l.Err())

	h.cfg.Events.Down(l, l.Err())
	if h.cfg.Worker != nil {
		h.cfg.Worker.LinkDown(l)
	}

	h.mu.Lock()
	if h.links[peer.Node] == l {
		delete(h.links, peer.Node)
	}
	h.mu.Unlock()
	close(l.ended)
}

// countViolation counts err if it is about a malformed or forbidden frame, and reports whether it is.
func (h *Hub) countViolation(err error) bool {
	var peerErr *PeerError
	switch {
	case errors.As(err, &peerErr): // the other node closed the link
		return false
	case errors.Is(err, ErrForbidden):
		h.forbidden.Add(1)
	case errors.Is(err, ErrMalformed), errors.Is(err, ErrFrameTooLarge):
		h.malformed.Add(1)
	default:
		return false
	}
	return true
}
