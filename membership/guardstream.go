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
	dialed  bool   // opened by this node: carries a response, without a label
	nodes   uint64 // remaining nodes of a push/pull
	state   uint64 // remaining bytes of its user state
	total   uint64 // bytes passed on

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
	n, err := s.in.Read(b[:min(uint64(len(b)), s.state)])
	s.state -= uint64(n)
	s.advanceStage()
	return n, err
}

// advance checks the next part of the input and appends it to out.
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
		return s.pass(len(b))
	case stageFirst:
		return s.checkFirst()
	default:
		return s.checkNode()
	}
}

// checkFirst checks the first message. The accepted types depend on which side opened the stream.
func (s *stream) checkFirst() error {
	b, err := s.in.Peek(1)
	if err != nil {
		return err
	}
	s.stage = stageEnd
	want := headerFields
	k := messageType(b[0])
	switch {
	case k == msgPushPull:
		s.stage = stageNodes
	case k == msgPing && !s.dialed:
		want = pingFields
	case k == msgAck && s.dialed:
		want = ackFields
	case k == msgErr && s.dialed:
		want = errFields
	case k == msgUser && !s.dialed: // sent over TCP if UDP is blocked
		s.stage, want = stageState, userFields
	default: // such as compressed or encrypted messages
		return reasonType
	}
	m, n, err := s.peek(1, want)
	if err != nil {
		return err
	}
	length, limit := m["UserStateLen"].number, uint64(maxStreamStateBytes)
	if k == msgUser {
		length, limit = m["UserMsgLen"].number, maxPacketBytes
	}
	if m["Nodes"].number > maxStreamNodes || length > limit {
		return reasonStreamLimits
	}
	s.nodes, s.state = m["Nodes"].number, length
	if k == msgAck {
		s.onAck()
	}
	s.advanceStage()
	if !s.dialed {
		s.expiry.Reset(time.Until(s.until))
		s.started.Store(true)
	}
	return s.pass(n)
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
	m, n, err := s.peek(0, stateFields)
	if err != nil {
		return err
	}
	if m["State"].number == stateAlive {
		if m["Incarnation"].number > maxAnnouncedIncarnation {
			// Set the incarnation to 1 instead of rejecting the stream. After a forged announcement
			// with the highest accepted incarnation, the victim itself announces a higher one, and all
			// its push/pulls contain it.
			m.set("Incarnation", 1)
		}
		err = s.guard.acceptAlive(m["Name"].bytes, m)
	} else {
		err = s.guard.checkNotAlive(m)
	}
	if err != nil {
		return err
	}
	s.nodes--
	s.advanceStage()
	return s.pass(n)
}

// checkNotAlive checks the entry of a node that is not alive.
//
// If the incarnation is above the limit, checkNotAlive sets it to 0, so that the accusation has no
// effect. It does not reject the stream, because a single forged entry must not prevent the exchange of
// the others. As in packets, a node cannot declare that another one left.
func (g *guard) checkNotAlive(m message) error {
	if m["Incarnation"].number > maxAccusedIncarnation {
		m.set("Incarnation", 0)
	}
	if m["State"].number == stateLeft {
		m.set("State", stateDead)
	}
	return g.checkAlive(m["Name"].bytes, m)
}

// peek parses a message that starts after skip bytes, and blocks until it is complete. Slices in m are
// valid until the next read. n is the length of the message plus skip.
func (s *stream) peek(skip int, want fieldTypes) (m message, n int, err error) {
	have := max(skip+1, s.in.Buffered())
	for {
		b, readErr := s.in.Peek(min(have, streamBufferBytes))
		if len(b) > skip {
			var rest []byte
			m, rest, err = parse(b[skip:], want)
			if err == nil {
				return m, len(b) - len(rest), nil
			}
			if !errors.Is(err, errShort) || have >= streamBufferBytes {
				return m, 0, reasonStreamForm
			}
		}
		if readErr != nil {
			return m, 0, readErr
		}
		have = max(len(b)+1, s.in.Buffered())
	}
}

// pass appends the next n bytes to out.
func (s *stream) pass(n int) error {
	s.total += uint64(n)
	if s.total > maxStreamBytes {
		return reasonStreamLimits
	}
	b, _ := s.in.Peek(n) // the caller has peeked at them
	s.checked.Write(b)
	s.in.Discard(n)
	return nil
}
