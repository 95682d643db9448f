package guard

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxStreams          = 64 // accepted streams
	maxStreamsPerSource = 32 // accepted streams per address, except loopback
	MaxUnreadPerSource  = 8  // accepted streams per address that are still waiting for their first message, except loopback
	maxStreamBytes      = 24 << 20
	maxStreamStateBytes = 1 << 20
	StreamHeaderTimeout = 3 * time.Second
	streamBufferBytes   = 4096 // larger than any message, and any node of a push/pull
)

// Stream is a connection for memberlist. Read returns only checked messages, so memberlist allocates
// nothing for unchecked input. A stream carries one message in each direction; Read returns io.EOF after
// it. Only the memberlist goroutine that handles the stream calls Read.
type Stream struct {
	net.Conn
	guard    *Guard
	counters *Counters

	in      *bufio.Reader
	checked bytes.Buffer     // checked but not read yet
	err     error            // once set, Read returns it
	dialed  bool             // opened by this node: carries a response, without a label
	nodes   int              // remaining nodes of a push/pull
	state   io.LimitedReader // the user state that follows the nodes
	total   int              // bytes passed on

	expiry   *time.Timer // closes the connection
	until    time.Time   // end of the stream's lifetime
	started  atomic.Bool // the first message has arrived
	onClosed func()      // called once, at the end
	OnAck    func()      // called for an ack

	once sync.Once
}

// newStream returns c with the guard's checks. The caller must call limit before Close.
func newStream(c net.Conn, g *Guard, n *Counters, dialed bool) *Stream {
	return &Stream{
		Conn:     c,
		guard:    g,
		counters: n,
		dialed:   dialed,
		in:       bufio.NewReaderSize(c, streamBufferBytes),
		onClosed: func() {},
		OnAck:    func() {},
	}
}

// limit closes the stream after lifetime. It closes an accepted stream earlier if the first message
// does not arrive within StreamHeaderTimeout. It is called once, before the stream is shared.
func (s *Stream) limit(lifetime time.Duration) {
	s.until = time.Now().Add(lifetime)
	if !s.dialed {
		lifetime = min(lifetime, StreamHeaderTimeout)
	}

	s.expiry = time.AfterFunc(lifetime, func() {
		s.counters.Add(ReasonStreamSlow)
		s.Conn.Close() // the reader notices and closes s
	})
}

func (s *Stream) Close() error {
	var err error
	s.once.Do(func() {
		s.expiry.Stop()
		err = s.Conn.Close()
		s.onClosed()
	})
	return err
}

// Read returns checked bytes.
func (s *Stream) Read(b []byte) (int, error) {
	if s.checked.Len() == 0 && s.err == nil {
		switch {
		case !s.dialed && s.total == 0:
			s.err = s.checkLabel()
		case !s.started.Load():
			s.err = s.checkFirst()
		case s.nodes > 0:
			s.err = s.checkNode()
		default:
			return s.state.Read(b) // its length has been checked
		}

		if why, rejected := s.err.(Reason); rejected {
			s.counters.Add(why)
			s.Close()
		}
	}

	if s.err != nil {
		return 0, s.err
	}
	return s.checked.Read(b)
}

// checkLabel checks the beginning of an accepted stream.
func (s *Stream) checkLabel() error {
	b, err := s.in.Peek(len(s.guard.Label))
	if !bytes.HasPrefix(s.guard.Label, b) {
		return ReasonLabel
	}
	if err != nil {
		return err
	}

	s.in.Discard(len(b))
	return s.pass(s.guard.Label)
}

// checkFirst checks the first message. The accepted types depend on which side opened the stream.
func (s *Stream) checkFirst() error {
	first, err := s.in.ReadByte()
	if err != nil {
		return err
	}

	var m any
	var header pushPullHeader
	var user userHeader
	k := MessageType(first)
	switch {
	case k == MsgPushPull:
		m = &header
	case k == MsgPing && !s.dialed:
		m = &ping{}
	case k == MsgAck && s.dialed:
		m = &ack{}
	case k == MsgErr && s.dialed:
		m = &errorReply{}
	case k == MsgUser && !s.dialed: // sent over TCP if UDP is blocked
		m = &user
	default: // such as compressed or encrypted messages
		return ReasonType
	}

	if err := s.next(m); err != nil {
		return err
	}

	// memberlist allocates whatever sizes the headers claim, so limit them.
	switch {
	case min(header.Nodes, header.UserStateLen, user.UserMsgLen) < 0:
		return ReasonStreamForm
	case header.Nodes > s.guard.MaxStreamNodes,
		header.UserStateLen > maxStreamStateBytes,
		user.UserMsgLen > MaxPacketBytes:
		return ReasonStreamLimits
	}

	s.nodes = header.Nodes
	s.state = io.LimitedReader{R: s.in, N: int64(header.UserStateLen + user.UserMsgLen)}
	if k == MsgAck {
		s.OnAck()
	}
	if !s.dialed {
		s.expiry.Reset(time.Until(s.until))
	}
	s.started.Store(true)
	return s.pass(encodeMessage(nil, k, m))
}

// checkNode checks one node of a push/pull.
func (s *Stream) checkNode() error {
	var m nodeState
	if err := s.next(&m); err != nil {
		return err
	}
	if err := s.guard.checkState(&m); err != nil {
		return err
	}

	s.nodes--
	return s.pass(encodeFields(&m))
}

// checkState checks the entry of a node in a push/pull. It corrects an incarnation above the limit, because a
// single forged entry must not prevent the exchange of the others.
func (g *Guard) checkState(m *nodeState) error {
	switch m.State {
	case memberlist.StateAlive:
		// After a forged announcement with the highest accepted incarnation, the victim itself announces a
		// higher one, and all its push/pulls contain it.
		if m.Incarnation > MaxAnnouncedIncarnation {
			m.Incarnation = 1
		}
		return g.acceptAlive(m.Name, &m.nodeFields)
	case memberlist.StateLeft: // as in packets, a node cannot declare that another one left
		m.State = memberlist.StateDead
	case memberlist.StateSuspect, memberlist.StateDead:
	default:
		return ReasonStreamForm
	}

	if m.Incarnation > MaxAccusedIncarnation {
		m.Incarnation = 0 // the accusation then has no effect
	}
	return g.checkAlive(m.Name, &m.nodeFields)
}

// next reads the map of a message into m. It blocks until the message is complete.
func (s *Stream) next(m any) error {
	for have := 0; have < streamBufferBytes; {
		if _, err := s.in.Peek(have + 1); err != nil {
			return err
		}

		b, _ := s.in.Peek(s.in.Buffered()) // all that has arrived
		n, err := parse(b, m)
		if err == nil {
			s.in.Discard(n)
			return nil
		}
		if !errors.Is(err, io.EOF) {
			break
		}
		have = len(b)
	}
	return ReasonStreamForm
}

// pass appends bytes to those that Read returns.
func (s *Stream) pass(b []byte) error {
	s.total += len(b)
	if s.total > maxStreamBytes {
		return ReasonStreamLimits
	}

	s.checked.Write(b)
	return nil
}
