package wire

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/scagent/scagent/tasks"
)

// How a connection starts, and the bounds on what it carries.
const (
	// Preamble is what a dialer sends before its hello. Its first byte tells agent/port that the connection is a link.
	Preamble = "\x5cSCL"

	// MaxFrameBytes is the longest body of a frame.
	MaxFrameBytes = 1 << 20
	// MaxHelloBytes is the longest body of a frame of the handshake.
	MaxHelloBytes = 4 << 10
	// MaxListKeys is the highest number of elements of a list.
	MaxListKeys = 1 << 20
	// MaxTextBytes is the longest text of a reject or a close. The sender cuts off the rest.
	MaxTextBytes = 2 << 10
)

const (
	headerBytes = 5
	keyBytes    = 20
	stateBytes  = keyBytes + 1 + 8
	heldBytes   = keyBytes + 16
	offerBytes  = 55 // before the spec
	pingBytes   = 37
	callBytes   = 16
	resultBytes = 64       // at most, without text, value and files
	listItems   = 16 << 10 // most elements of a list in one frame
	outputBytes = 32 << 10 // most output in one frame
)

// The flags of an offer.
const (
	flagAtMostOnce = 1 << 0
	flagDurable    = 1 << 1
	offerFlags     = flagAtMostOnce | flagDurable
)

// The flags of a ping.
const (
	flagAnswerNow   = 1 << 0
	flagDraining    = 1 << 1
	flagUnavailable = 1 << 2
)

// frameType is the fifth byte of a frame. New types get new numbers; a number never changes its
// meaning.
type frameType uint8

const (
	typeHello frameType = 1
	typeClose frameType = 2
	typePing  frameType = 3
	typeCall  frameType = 4

	// From a master.
	typeOffer    frameType = 16
	typeGrant    frameType = 17
	typeWindow   frameType = 18
	typeAck      frameType = 19
	typeRecall   frameType = 20
	typeCancel   frameType = 21
	typeReattach frameType = 22
	typeTerms    frameType = 26
	typeDetach   frameType = 28
	typeAnnounce frameType = 42
	typeWiden    frameType = 61

	// From a worker.
	typeAccept    frameType = 32
	typeReject    frameType = 33
	typeStarted   frameType = 34
	typeOutput    frameType = 35
	typeResult    frameType = 36
	typeGivenBack frameType = 37
	typeState     frameType = 38
	typeFault     frameType = 40
	typePreparing frameType = 41
	typeDropped   frameType = 46
	typeHolders   frameType = 48
	typeCause     frameType = 50
	typeSetupLog  frameType = 53
	typeCost      frameType = 60

	// About the cache of a worker: the inventory from a worker, the others from a master.
	typeAskInventory frameType = 51
	typeInventory    frameType = 52
	typeHashed       frameType = 58

	// About checkpoints: the answer from a master, the others from a worker.
	typeCheckpointAnswer  frameType = 27
	typeCheckpoint        frameType = 47
	typeCheckpointProblem frameType = 49
	typeCheckpointResults frameType = 54

	// About moves: the request from a master, the others from a worker.
	typePhase frameType = 56
	typeMove  frameType = 57
	typeSpeed frameType = 59

	// From a worker, before a result with temporary files.
	typeTempDetails frameType = 55
)

// Key names an attempt: the task, and the number of the attempt from 1.
type Key struct {
	Task tasks.ID
	N    uint32
}

// Offer is a task that a master asks a worker to run.
type Offer struct {
	Key
	Run        tasks.ID
	Index      uint32        // place in the run, from 0
	Slots      uint32        // slots that the task takes; as an int32, it may be tasks.NoSlot or AllSlots
	Priority   int16         // the highest runs first
	Timeout    time.Duration // longest run time of the attempt; 0: unlimited
	AtMostOnce bool          // the worker waits for a grant before it starts the attempt
	Durable    bool          // the task is in the master's journal, so the worker stores the outcome on disk
	Spec       []byte        // see AppendTask; the same bytes in all offers of a run
	Terms      Terms         // they travel in a frame of their own
}

// Load is how busy a node is, as a worker.
type Load struct {
	Slots, Busy, Queued uint32
	Draining            bool
	Unavailable         bool // it accepts only forced tasks, see Terms
}

// AttemptPhase is the progress of an attempt at its worker.
type AttemptPhase uint8

// The phases. The protocol uses these numbers, so they never change.
const (
	Unknown       AttemptPhase = 0 // the worker does not know the attempt
	Queued        AttemptPhase = 1
	AwaitingGrant AttemptPhase = 2
	Running       AttemptPhase = 3
	Finished      AttemptPhase = 4 // the result follows, or waits for an ack
)

// Held is an attempt that a master expects at the worker, and how much of its output has
// arrived. Both counts are bytes of both streams together.
type Held struct {
	Key
	Received uint64
	Taken    uint64 // the part of Received that no longer counts against the window
}

// AttemptState is the worker's answer to Reattach for one attempt.
type AttemptState struct {
	Key
	State AttemptPhase
	From  uint64 // the output continues at this offset, counted as in Held
}

// Stream is standard output or standard error.
type Stream uint8

// The streams. The protocol uses these numbers, so they never change.
const (
	Stdout Stream = 1
	Stderr Stream = 2
)

// String names the stream.
func (s Stream) String() string {
	return cmp.Or(map[Stream]string{Stdout: "stdout", Stderr: "stderr"}[s], "unknown")
}

// FromMaster handles the frames that masters send to a worker. The reader of the link calls the
// methods in the order in which the frames were sent. They must not block. Memory that arguments
// refer to is valid only during the call.
type FromMaster interface {
	Offer(l *Link, o *Offer)
	// Grant allows an at-most-once attempt to start.
	Grant(l *Link, k Key)
	// Window allows n more bytes of output, of both streams together.
	Window(l *Link, k Key, n uint32)
	// Ack says that the master has recorded the results, so the worker may forget them.
	Ack(l *Link, ks []Key)
	// Recall asks for attempts that have not started.
	Recall(l *Link, ks []Key)
	Cancel(l *Link, k Key, r tasks.StopReason)
	// Reattach lists all attempts that the master expects at this worker.
	Reattach(l *Link, hs []Held)
	// LinkDown follows the last frame of a link. It returns the number of attempts that had that link.
	LinkDown(l *Link) int
}

// FromWorker handles the frames that workers send to a master. The rules of FromMaster apply. Of an
// outcome, the Value and the inline Outputs are valid only during the call. The handler may keep its
// strings.
type FromWorker interface {
	// Accept says that an at-most-once attempt has slots (queued is false) and needs a grant.
	// It also answers a Reattach, and the offer of an attempt that the worker already has.
	Accept(l *Link, k Key, queued bool)
	// Reject says that the worker will not run the attempt. The attempt then does not count.
	Reject(l *Link, k Key, c tasks.Code, text string)
	Started(l *Link, k Key)
	Output(l *Link, k Key, s Stream, b []byte)
	Result(l *Link, k Key, o *tasks.Outcome)
	// GivenBack lists the recalled attempts that will not start.
	GivenBack(l *Link, ks []Key)
	// State answers Reattach, with an element for each attempt.
	State(l *Link, ss []AttemptState)
}

// begin appends the header of a frame, and returns the index where the body starts. The function end
// later writes the length into the header.
func begin(b []byte, t frameType) ([]byte, int) {
	return append(b, 0, 0, 0, 0, byte(t)), len(b) + headerBytes
}

// end writes the length of the frame whose body starts at the index body.
func end(b []byte, body int) []byte {
	binary.BigEndian.PutUint32(b[body-headerBytes:], uint32(len(b)-body))
	return b
}

// decodeHeader reads the type of a frame and the length of its body. b has at least headerBytes.
func decodeHeader(b []byte) (t frameType, bodyBytes uint32) {
	return frameType(b[headerBytes-1]), binary.BigEndian.Uint32(b)
}

func appendKey(b []byte, k Key) []byte {
	return binary.BigEndian.AppendUint32(append(b, k.Task[:]...), k.N)
}

// appendKeyed appends a frame that has a key and a value.
func appendKeyed(b []byte, t frameType, k Key, value ...byte) []byte {
	b, at := begin(b, t)
	b = appendKey(b, k)
	b = append(b, value...)
	return end(b, at)
}

func appendOffer(b []byte, o *Offer) []byte {
	b, at := begin(b, typeOffer)
	b = appendKey(b, o.Key)
	b = append(b, o.Run[:]...)
	b = binary.BigEndian.AppendUint32(b, o.Index)
	b = binary.BigEndian.AppendUint32(b, o.Slots)
	b = binary.BigEndian.AppendUint16(b, uint16(o.Priority))
	b = append(b, flagIf(o.AtMostOnce, flagAtMostOnce)|flagIf(o.Durable, flagDurable))
	b = binary.BigEndian.AppendUint64(b, uint64(max(o.Timeout, 0)))
	return end(append(b, o.Spec...), at)
}

func decodeOffer(b []byte, o *Offer) bool {
	d := decoder{b: b}
	o.Key = d.key()
	o.Run = d.id()
	o.Index = d.u32()
	o.Slots = d.u32()
	o.Priority = int16(d.u16())
	flags := d.u8()
	o.AtMostOnce = flags&flagAtMostOnce != 0
	o.Durable = flags&flagDurable != 0
	o.Timeout = time.Duration(d.u64())
	o.Spec = d.b

	return !d.bad && flags&^offerFlags == 0 && o.Timeout >= 0
}

func appendOutput(b []byte, k Key, s Stream, out []byte) []byte {
	b, at := begin(b, typeOutput)
	b = append(appendKey(b, k), byte(s))
	return end(append(b, out...), at)
}

// appendList appends a list as one or more frames. The byte "more" is 1 in all but the last.
func appendList[T any](b []byte, t frameType, list []T, appendElement func([]byte, T) []byte) []byte {
	for {
		part := list[:min(len(list), listItems)]
		list = list[len(part):]

		var at int
		b, at = begin(b, t)
		b = append(b, boolByte(len(list) > 0))
		for _, v := range part {
			b = appendElement(b, v)
		}
		b = end(b, at)

		if len(list) == 0 {
			return b
		}
	}
}

func appendState(b []byte, s AttemptState) []byte {
	b = appendKey(b, s.Key)
	b = append(b, byte(s.State))
	return binary.BigEndian.AppendUint64(b, s.From)
}

func appendHeld(b []byte, h Held) []byte {
	b = appendKey(b, h.Key)
	b = binary.BigEndian.AppendUint64(b, h.Received)
	return binary.BigEndian.AppendUint64(b, h.Taken)
}

// ping is the keep-alive that both nodes send. It returns the last stamp of the receiver, and how
// long the sender has held it. The rest of the time since the stamp is the round trip.
type ping struct {
	stamp     uint64 // nanoseconds on the sender's clock, not 0
	echo      uint64 // the last stamp of the receiver; 0: none has arrived since the last ping
	echoAge   uint64 // nanoseconds from the arrival of that stamp to this ping
	answerNow bool   // the sender does not know the round-trip time yet: send the next ping at once
	load      Load
}

func appendPing(b []byte, p *ping) []byte {
	b, at := begin(b, typePing)
	b = binary.BigEndian.AppendUint64(b, p.stamp)
	b = binary.BigEndian.AppendUint64(b, p.echo)
	b = binary.BigEndian.AppendUint64(b, p.echoAge)
	b = binary.BigEndian.AppendUint32(b, p.load.Slots)
	b = binary.BigEndian.AppendUint32(b, p.load.Busy)
	b = binary.BigEndian.AppendUint32(b, p.load.Queued)
	b = append(b, flagIf(p.answerNow, flagAnswerNow)|flagIf(p.load.Draining, flagDraining)|flagIf(p.load.Unavailable, flagUnavailable))
	return end(b, at)
}

func decodePing(b []byte, p *ping) bool {
	d := decoder{b: b}
	p.stamp = d.u64()
	p.echo = d.u64()
	p.echoAge = d.u64()
	p.load.Slots = d.u32()
	p.load.Busy = d.u32()
	p.load.Queued = d.u32()
	flags := d.u8()
	p.answerNow = flags&flagAnswerNow != 0
	p.load.Draining = flags&flagDraining != 0
	p.load.Unavailable = flags&flagUnavailable != 0

	return d.done() && p.stamp != 0
}

// flagIf returns flag if set is true, and else 0.
func flagIf(set bool, flag byte) byte {
	return boolByte(set) * flag
}

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}
