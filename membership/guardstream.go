package membership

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
	maxUnreadPerSource  = 8  // of these, streams that have not received a first message
	maxStreamBytes      = 24 << 20
	maxStreamNodes      = MaxMembers * 5 / 4 // includes nodes that died recently
	maxStreamStateBytes = 1 << 20
	streamHeaderTimeout = 3 * time.Second
	streamBufferBytes   = 4096 // larger than any message, and any node of a push/pull
)

// stream is a connection for memberlist. Read returns only checked messages, so memberlist allocates
// nothing for unchecked input. A stream carries one message in each direction; Read returns io.EOF after
// it. Only the memberlist goroutine that handles the stream calls Read.
type stream struct {
	net.Conn
	guard    *guard
	counters *counters

	in      *bufio.Reader
	checked bytes.Buffer // checked but not read yet
	stage   stage
	dialed  bool // opened by this node: carries a response, without a label
	nodes   int  // remaining nodes of a push/pull
	state   int  // remaining bytes of its user state
	total   int  // bytes passed on

	expiry   *time.Timer // closes the connection
	until    time.Time   // end of the stream's lifetime
	started  atomic.Bool // the first message has arrived
	onClosed func()      // called once, at the end
	onAck    func()      // called for an ack

	once sync.Once
}

type stage byte

const (
	stageLabel stage = iota
	stageFirst       // the message, or the header of a push/pull
	stageNodes
	stageState
	stageEnd
)

// newStream returns c with the guard's checks. The caller must call limit before Close.
func newStream(c net.Conn, g *guard, n *counters, dialed bool) *stream {
	s := &stream{
		Conn: c, guard: g, counters: n, dialed: dialed, in: bufio.NewReaderSize(c, streamBufferBytes),
		onClosed: func() {}, onAck: func() {},
	}
	if dialed {
		s.stage = stageFirst
	}
	return s
}

// limit closes the stream after lifetime. It closes an accepted stream earlier if the first message
// does not arrive within streamHeaderTimeout. It is called once, before the stream is shared.
func (s *stream) limit(lifetime time.Duration) {
	s.until = time.Now().Add(lifetime)
	if !s.dialed {
		lifetime = min(lifetime, streamHeaderTimeout)
	}
	s.expiry = time.AfterFunc(lifetime, func() {
		s.counters.add(reasonStreamSlow)
		s.Conn.Close() // the reader notices and closes s
	})
}

func (s *stream) Close() error {
	var err error
	s.once.Do(func() {
		s.expiry.Stop()
		err = s.Conn.Close()
		s.onClosed()
	})
	return err
}

// Read returns checked bytes.
func (s *stream) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for s.checked.Len() == 0 {
		if s.stage == stageEnd {
			return 0, io.EOF
		}
		if s.stage == stageState {
			return s.readState(b)
		}
		if err := s.advance(); err != nil {
			var why reason
			if errors.As(err, &why) {
				s.counters.add(why)
				s.Close()
			}
			s.stage = stageEnd
			return 0, err
		}
	}
	return s.checked.Read(b)
}

// readState reads the user state of a push/pull, whose length has been checked.
func (s *stream) readState(b []byte) (int, error) {
	n, err := s.in.Read(b[:min(len(b), s.state)])
	s.state -= n
	s.advanceStage()
	return n, err
}

// advance checks the next part of the input and passes it on.
func (s *stream) advance() error {
	switch s.stage {
	case stageLabel:
		b, err := s.in.Peek(len(s.guard.label))
		if !s.dialed && s.guard.isOldPushPull(b) {
			s.guard.onOldVersion(sourceOf(s.Conn.RemoteAddr()))
			s.rejectOld()
		}
		if !bytes.HasPrefix(s.guard.label, b) {
			return reasonLabel
		}
		if err != nil {
			return err
		}
		s.stage = stageFirst
		s.in.Discard(len(b))
		return s.pass(s.guard.label)
	case stageFirst:
		return s.checkFirst()
	default:
		return s.checkNode()
	}
}

// checkFirst checks the first message. The accepted types depend on which side opened the stream.
func (s *stream) checkFirst() error {
	first, err := s.in.ReadByte()
	if err != nil {
		return err
	}
	s.stage = stageEnd
	var m any
	var header pushPullHeader
	var user userHeader
	k := messageType(first)
	switch {
	case k == msgPushPull:
		s.stage, m = stageNodes, &header
	case k == msgPing && !s.dialed:
		m = &ping{}
	case k == msgAck && s.dialed:
		m = &ack{}
	case k == msgErr && s.dialed:
		m = &errorReply{}
	case k == msgUser && !s.dialed: // sent over TCP if UDP is blocked
		s.stage, m = stageState, &user
	default: // such as compressed or encrypted messages
		return reasonType
	}
	switch err := s.next(m); {
	case err != nil:
		return err
	case min(header.Nodes, header.UserStateLen, user.UserMsgLen) < 0:
		return reasonStreamForm
	case header.Nodes > maxStreamNodes || header.UserStateLen > maxStreamStateBytes || user.UserMsgLen > maxPacketBytes:
		return reasonStreamLimits
	}
	s.nodes, s.state = header.Nodes, header.UserStateLen+user.UserMsgLen
	if k == msgAck {
		s.onAck()
	}
	s.advanceStage()
	if !s.dialed {
		s.expiry.Reset(time.Until(s.until))
		s.started.Store(true)
	}
	return s.pass(encodeMessage(nil, k, m))
}

// advanceStage advances the stage if all nodes, or the whole state, were read.
func (s *stream) advanceStage() {
	if s.stage == stageNodes && s.nodes == 0 {
		s.stage = stageState
	}
	if s.stage == stageState && s.state == 0 {
		s.stage = stageEnd
	}
}

// checkNode checks one node of a push/pull.
func (s *stream) checkNode() error {
	var m nodeState
	if err := s.next(&m); err != nil {
		return err
	}
	if err := s.guard.checkState(&m); err != nil {
		return err
	}
	s.nodes--
	s.advanceStage()
	return s.pass(encodeFields(&m))
}

// checkState checks the entry of a node in a push/pull. It corrects an incarnation above the limit, because a
// single forged entry must not prevent the exchange of the others.
func (g *guard) checkState(m *nodeState) error {
	switch m.State {
	case memberlist.StateAlive:
		// After a forged announcement with the highest accepted incarnation, the victim itself announces a
		// higher one, and all its push/pulls contain it.
		if m.Incarnation > maxAnnouncedIncarnation {
			m.Incarnation = 1
		}
		return g.acceptAlive(m.Name, &m.nodeFields)
	case memberlist.StateLeft: // as in packets, a node cannot declare that another one left
		m.State = memberlist.StateDead
	case memberlist.StateSuspect, memberlist.StateDead:
	default:
		return reasonStreamForm
	}
	if m.Incarnation > maxAccusedIncarnation {
		m.Incarnation = 0 // the accusation then has no effect
	}
	return g.checkAlive(m.Name, &m.nodeFields)
}

// next reads the map of a message into m. It blocks until the message is complete.
func (s *stream) next(m any) error {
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
		if !errors.Is(err, errShort) {
			break
		}
		have = len(b)
	}
	return reasonStreamForm
}

// pass appends bytes to those that Read returns.
func (s *stream) pass(b []byte) error {
	s.total += len(b)
	if s.total > maxStreamBytes {
		return reasonStreamLimits
	}
	s.checked.Write(b)
	return nil
}
