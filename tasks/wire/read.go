package wire

import (
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	minReadBytes = 4 << 10   // size of the read buffer of an idle link
	maxReadBytes = 128 << 10 // size of the read buffer of a busy link; only a longer frame makes it larger
	shrinkAfter  = 16        // the buffer shrinks after so many reads in a row that needed little of it
)

// read passes received frames to the handlers until the connection breaks or a frame is
// malformed or forbidden. The buffer grows with the received data, never with the length that
// a header announces.
func (l *Link) read() error {
	var (
		buf    = make([]byte, minReadBytes)
		filled int // buf[:filled] has the received bytes that are not handled yet
		small  int // reads in a row that needed little of buf
	)
	for {
		n, err := l.conn.Read(buf[filled:])
		if n > 0 {
			l.heard.Store(int64(l.hub.now()))
			l.traffic.bytesIn.Add(uint64(n))
		}
		filled += n

		// Frames that arrived with an error are still handled.
		handled, frameErr := l.handleAll(buf[:filled])
		if frameErr != nil {
			return frameErr
		}
		if err == io.EOF && handled < filled {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}

		// Adapt the size of the buffer to the traffic.
		size := len(buf)
		switch {
		case filled == size && (handled == 0 || size < maxReadBytes):
			size *= 2
		case filled > size/8:
			small = 0
		case size > minReadBytes:
			small++
			if small == shrinkAfter {
				size /= 2
				small = 0
			}
		}

		// Move the incomplete frame to the front.
		left := buf[handled:filled]
		if size != len(buf) {
			buf = make([]byte, size)
		}
		filled = copy(buf, left)

	}
}

// handleAll handles the complete frames in b, and returns the total length of those that it handled.
func (l *Link) handleAll(b []byte) (int, error) {
	r := 0
	frames := uint64(0)
	defer func() { l.traffic.framesIn.Add(frames) }()

	for len(b)-r >= headerBytes {
		t, n := decodeHeader(b[r:])
		if n > MaxFrameBytes {
			return r, fmt.Errorf("%w: %d bytes announced, at most %d", ErrFrameTooLarge, n, MaxFrameBytes)
		}

		body := r + headerBytes
		next := body + int(n)
		if next > len(b) {
			break
		}

		frames++
		l.noteUse(t)
		if err := l.handle(t, b[body:next:next]); err != nil {
			return r, err
		}

		burst := l.handleBurst(t, b[next:])
		frames += uint64(burst.frames)
		if burst.malformed {
			return r, fmt.Errorf("%w: type %d", ErrMalformed, t)
		}
		r = len(b) - len(burst.rest)
	}
	return r, nil
}

// handle checks that the other node may send a frame, decodes it and calls its handler. It
// ignores frames for a role that this node does not have, and frames of unknown types.
func (l *Link) handle(t frameType, b []byte) error {
	cfg := &l.hub.cfg
	right := frameTypes[t].right
	size := frameTypes[t].bytes
	wrongSize := size != 0 && len(b) != size
	interruptsList := l.listType != 0 && t != l.listType

	ok := true
	switch {
	case right&^l.peer.rights != 0:
		return fmt.Errorf("%w: host %q has only a worker token, so it can't submit tasks (frame type %d)", ErrForbidden, l.peer.Name, t)
	case wrongSize, interruptsList, t == typeHello: // a hello belongs to the handshake
		ok = false
	case right == 0: // an unknown type
	case right == Submit && cfg.Worker != nil:
		ok = l.handleFromMaster(t, b, cfg.Worker)
	case right == Work && cfg.Master != nil:
		ok = l.handleFromWorker(t, b, cfg.Master)
	case t == typeClose:
		return decodeClose(b)
	case t == typePing:
		ok = l.handlePing(b)
	case t == typeCall:
		if cfg.Called != nil {
			cfg.Called(l.peer.Node, [callBytes]byte(b))
		}
	}

	if !ok {
		return fmt.Errorf("%w: type %d, %d bytes", ErrMalformed, t, len(b))
	}
	return nil
}

// handleFromMaster decodes a frame of a master and calls its handler. It returns false if the body is
// malformed.
func (l *Link) handleFromMaster(t frameType, b []byte, to FromMaster) bool {
	d := decoder{b: b}
	switch t {
	case typeOffer:
		if !decodeOffer(b, &l.offer) {
			return false
		}
		to.Offer(l, &l.offer)
	case typeTerms:
		return decodeTerms(b, &l.offer.Terms)
	case typeDetach:
		if h, ok := to.(DetachHandler); ok {
			h.Detach(l, d.key(), time.Duration(d.u64()))
		}
	case typeGrant:
		to.Grant(l, d.key())
	case typeWindow:
		to.Window(l, d.key(), d.u32())
	case typeWiden:
		if h, ok := to.(WidenHandler); ok {
			h.Widen(l, d.key(), d.u32())
		}
	case typeCancel:
		to.Cancel(l, d.key(), tasks.StopReason(d.u8()))
	case typeAck:
		return receiveList(l, t, b, keyBytes, &l.keys, keyOf, to.Ack)
	case typeRecall:
		return receiveList(l, t, b, keyBytes, &l.keys, keyOf, to.Recall)
	case typeMove:
		if h, ok := to.(MoveHandler); ok {
			h.Move(l, d.key())
		}
	case typeReattach:
		return receiveList(l, t, b, heldBytes, &l.held, heldOf, to.Reattach)
	case typeAskInventory:
		l.handleAskInventory(d.u32(), to)
	case typeHashed:
		return l.handleHashed(b, to)
	case typeAnnounce:
		return l.handleAnnounce(b, to)
	case typeCheckpointAnswer:
		return l.handleCheckpointAnswer(b, to)
	}
	return true
}

// fault is what caused the failure of an attempt. It arrives in a frame before the result.
type fault struct {
	key   Key
	cause tasks.Fault
}

// readResult decodes a result into l.outcome, with the fault, the cause, the cost and the details of
// temporary files that came before it.
func (l *Link) readResult(b []byte) (k Key, ok bool) {
	if !decodeResult(b, &k, &l.outcome) {
		return k, false
	}

	l.outcome.Fault = tasks.FaultUnknown
	if l.fault.key == k {
		l.outcome.Fault = l.fault.cause
	}
	l.fault = fault{}

	if l.cause.key == k {
		l.outcome.Cause = l.cause.facts
	}
	l.cause = keyedCause{}

	l.outcome.Cost = nil
	if l.cost.key == k {
		l.outcome.Cost = l.cost.figures
	}
	l.cost = keyedCost{}

	temp := l.temp
	l.temp = keyedDetails{}
	if temp.key != k {
		return k, true
	}
	return k, DecodeTempDetails(temp.details, &l.outcome)
}

// handleFromWorker decodes a frame from a worker and calls its handler. It returns false if the
// body is malformed.
func (l *Link) handleFromWorker(t frameType, b []byte, to FromWorker) bool {
	d := decoder{b: b}
	switch t {
	case typeResult:
		k, ok := l.readResult(b)
		if !ok {
			return false
		}
		to.Result(l, k, &l.outcome)
	case typeFault:
		l.fault = fault{key: d.key(), cause: tasks.Fault(d.u8())}
	case typeCost:
		return l.handleCost(b)
	case typeCause:
		return l.handleCause(b)
	case typeTempDetails:
		l.temp = keyedDetails{key: d.key(), details: d.restBytes()}
	case typePhase:
		return l.handlePhase(b)
	case typeSpeed:
		if h, ok := to.(SpeedHandler); ok {
			h.Speed(l, int64(d.u64()))
		}
	case typeSpaceFreed:
		if h, ok := to.(SpaceHandler); ok {
			h.SpaceFreed(l)
		}
	case typePreparing:
		return l.handlePreparing(b, to)
	case typeSetupLog:
		return l.handleSetupLog(b, to)
	case typeDropped:
		return l.handleDropped(b, to)
	case typeInventory:
		return l.handleInventory(b, to)
	case typeHolders:
		return l.handleHolders(b, to)
	case typeReservations:
		return l.handleReservations(b, to)
	case typeCheckpoint:
		return l.handleCheckpoint(b, to)
	case typeCheckpointProblem:
		return l.handleCheckpointProblem(b, to)
	case typeCheckpointResults:
		return l.handleCheckpointResults(b)
	case typeStarted:
		to.Started(l, d.key())
	case typeAccept:
		k, queued := d.key(), d.flag()
		if d.bad {
			return false
		}
		to.Accept(l, k, queued)
	case typeOutput:
		k, s := d.key(), Stream(d.u8())
		if s != Stdout && s != Stderr {
			return false
		}
		to.Output(l, k, s, d.b)
	case typeReject:
		k, c := d.key(), tasks.Code(d.u8())
		if d.bad || len(d.b) > MaxTextBytes {
			return false
		}
		to.Reject(l, k, c, d.rest())
	case typeGivenBack:
		return receiveList(l, t, b, keyBytes, &l.keys, keyOf, to.GivenBack)
	case typeState:
		return receiveList(l, t, b, stateBytes, &l.states, stateOf, to.State)
	}
	return true
}

func keyOf(d decoder) Key { return d.key() }

func heldOf(d decoder) Held { return Held{Key: d.key(), Received: d.u64(), Taken: d.u64()} }

func stateOf(d decoder) AttemptState {
	return AttemptState{Key: d.key(), State: AttemptPhase(d.u8()), From: d.u64()}
}

// receiveList handles one frame of a list whose elements have size bytes each. It adds the elements
// to list, which has those of earlier frames. After the last frame it passes the list to handle.
func receiveList[T any](l *Link, t frameType, b []byte, size int, list *[]T, decode func(decoder) T, handle func(*Link, []T)) bool {
	d := decoder{b: b}
	more := d.flag()
	tooMany := len(*list)+len(d.b)/size > MaxListKeys
	if d.bad || len(d.b)%size != 0 || tooMany {
		return false
	}

	for len(d.b) > 0 {
		*list = append(*list, decode(decoder{b: d.next(size)}))
	}
	if more {
		l.listType = t
		return true
	}

	l.listType = 0
	handle(l, *list)
	*list = reuse(*list)
	return true
}

// reuse returns an empty list with the memory of l, or nil if l is very large.
func reuse[T any](l []T) []T {
	if cap(l) > 4096 {
		return nil
	}
	return l[:0]
}

// handlePing stores the stamp of the other node, which the next ping returns. It updates the
// round-trip time with the returned stamp of this node.
func (l *Link) handlePing(b []byte) bool {
	var p ping
	if !decodePing(b, &p) {
		return false
	}

	now := l.hub.now()
	validEcho := p.echo != 0 && p.echo <= uint64(now) && p.echoAge <= uint64(now)-p.echo
	if validEcho {
		rtt := max(now-time.Duration(p.echo+p.echoAge), 1)
		if least := l.MinRTT(); least == 0 || rtt < least {
			l.minRTT.Store(int64(rtt))
		}

		if old := l.RTT(); old != 0 {
			rtt = old + (rtt-old)/8 // as TCP does, RFC 6298
		}
		l.rtt.Store(int64(rtt))
	}

	l.mu.Lock()
	l.echo = p.stamp
	l.echoAt = now
	l.echoed = l.echoed || p.echo != 0
	l.mu.Unlock()

	if p.answerNow {
		l.SendLoad()
	}
	l.hub.cfg.Events.Load(l, p.load)
	return true
}
