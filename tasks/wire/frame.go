package wire

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/scagent/scagent/tasks"
)

// These constants define how a connection starts, and limit the size of what it carries.
const (
	// Preamble is what a dialer sends before its hello. Its first byte tells agent/port that the connection is a link.
	Preamble = "\x5cSCL"

	// MaxFrameBytes is the longest body of a frame.
	MaxFrameBytes = 1 << 20
	// MaxHelloBytes is the longest body of a frame of the handshake.
	MaxHelloBytes = 4 << 10
	// MaxListKeys is the most attempts that one list, such as a recall, may contain.
	MaxListKeys = 1 << 20
	// MaxTextBytes is the longest text of a reject or a close. The sender cuts off the rest.
	MaxTextBytes = 2 << 10
)

const (
	headerBytes = 5
	keyBytes    = 20
	stateBytes  = keyBytes + 1 + 8
	heldBytes   = keyBytes + 16
	offerBytes  = 55 // the size of an offer without its spec
	pingBytes   = 37
	callBytes   = 16
	resultBytes = 64       // the usual size of a result without its text, value and files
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

// frameType is the fifth byte of a frame, and says how to decode its body. New types get new
// numbers, and a number never changes its meaning.
//
// In the layouts below, integers are big-endian, and uvarint and varint are as in encoding/binary.
// Bytes and text consist of a uvarint length and the contents. A key is the task's id (16 bytes)
// and the attempt's number (u32).
//
//	offset  size  field
//	0       4     n, length of the body in bytes, at most 1 MiB
//	4       1     type
//	5       n     body
//
//	type  name        from    body
//	1     hello       both    min, max u8 (versions; now 2), serial u64, cluster, node, boot,
//	                          name text; what follows is ignored
//	2     close       both    code u8, text (the rest): rejects or ends the link
//	3     ping        both    stamp, echo, hold u64 (ns), slots, busy, queued u32, flags u8
//	                          (1: send a ping at once, 2: draining, 4: set unavailable)
//	4     call        both    token, 16 bytes: open a connection that begins with it
//	16    offer       master  key, run id, index, slots u32, priority i16, flags u8 (1:
//	                          at most once, 2: durable), timeout u64 (ns), spec (the rest)
//	17    grant       master  key
//	18    window      master  key, n u32: n more bytes of output may be sent
//	61    widen       master  key, size u32: the window of the attempt on this link
//	19    ack         master  more u8, keys
//	20    recall      master  more u8, keys
//	21    cancel      master  key, reason u8
//	22    reattach    master  more u8, for each attempt: key, received, taken u64 (bytes of output)
//	26    terms       master  flags u8 (1: forced, 2: detached, 4: batch, 8: lease, 16: may decline),
//	                          give-up u64 (ns; 0: the default), with flag 8: lease u64 (ns);
//	                          what follows is ignored: applies to all later offers on the link
//	28    detach      master  key, lease u64 (ns): the attempt is detached from now on
//	32    accept      worker  key, queued u8
//	33    reject      worker  key, code u8, text (the rest)
//	34    started     worker  key
//	35    output      worker  key, stream u8 (1 stdout, 2 stderr), bytes (the rest)
//	36    result      worker  key, code, encoding u8, started, finished i64 (Unix ns, 0: never),
//	                          exit varint, user, system (ns), max RSS, stdout, stderr (bytes)
//	                          uvarint, signal, text, value, count uvarint, files,
//	                          count uvarint, steps; only if files stay on the worker:
//	                          count uvarint, these files
//	37    given back  worker  more u8, keys
//	38    state       worker  more u8, for each attempt: key, phase u8, offset of output u64
//	40    fault       worker  key, fault u8: what caused the failure in the next result: 1 the
//	                          task, 2 the worker, 3 the worker could not start the task, 4 the
//	                          worker was stopped, 5 the task, which is not to be retried,
//	                          6 no failure: the task stopped its worker's agent, and is
//	                          done when that agent is back
//	50    cause       worker  key, code, program, image, warning text; for temp_lost and
//	                          temp_unreachable a hash text; optionally u8, 1: the program
//	                          ran without its image's ENTRYPOINT; then optionally the seconds
//	                          for which its directory is kept (uvarint), and why it is not
//	                          (text); then optionally an omission, a discarded file, a
//	                          missing directory, and reasons against reuse, the path of a
//	                          project and a limit of memory, a stray file, a missing program
//	                          of a shell line, the builds of programs, a construct of bash,
//	                          programs that were not found, an unfinished file, missed paths, a
//	                          program in the home directory and a doubtful input (up to 15 texts);
//	                          what follows is ignored: the facts behind the text of the next result
//	55    temp        worker  key, a list with the time of each temporary file of the next result, and
//	                          one of directories: name text, mode uvarint, time; a time is i64
//	                          (Unix ns); what follows is ignored
//	41    preparing   worker  key, age u64 (ns), step text (the rest): what the attempt waits for
//	                          before its program starts; empty: the preparation has ended
//	60    cost        worker  key, ns of fetching and of the setup, bytes of memory uvarint, u8 (1: the
//	                          run time that follows counts), ns of running uvarint: of the next result
//	53    setup log   worker  key, id of the setup u32, state u8 (0 running, 1 done, 2 failed,
//	                          3 stopped), offset u64, at most 64 KiB of output (the rest)
//	56    phase       worker  key, movable u8, arrived and total bytes u64, time left u64 (ns), phase text,
//	                          optionally u8 (1: it waits for disk space without its slots);
//	                          what follows is ignored: the facts behind the next step
//	57    move        master  key: give the attempt up, unless its program has started
//	59    speed       worker  bytes per second u64 of its downloads for this master
//	46    dropped     worker  key, stream u8, total u64: a gap in the output, and the bytes of all
//	                          gaps in this stream so far; they count in no offset
//	48    holders     worker  count uvarint (at most 32), then for each an owner text and slots uvarint
//	62    reserved    worker  count uvarint (at most 256), then for each a resource text, an owner text
//	                          and an amount uvarint
//	42    announce    master  task id, spec (the rest): the task will probably be offered, and the
//	                          worker may fetch its inputs; an empty spec withdraws that
//	51    ask cache   master  most u32: asks for an inventory
//	52    inventory   worker  the first 16 bytes of the hash of each cached content, at most 4096
//	58    hashed      master  name text, hash text: the worker may cache this output file
//	47    checkpoint  worker  key, hash text, size, running time (ns) uvarint: the worker has this
//	                          copy of the attempt's checkpoint
//	54    results     worker  key, saved results, optional saved names: those of the next checkpoint
//	27    saved       master  key, answer u8 (1 kept, 2 unwanted, 3 failed), hash (the rest)
//	49    not saved   worker  key, text (the rest): why the checkpoint was not copied
//
// The table uses these compound values:
//   - A list is a count (uvarint) and the elements. A frame that begins with "more" has no count.
//   - A file is name text, mode uvarint (as io/fs.FileMode) and a content. A content is inline
//     bytes, blob text and size uvarint.
//   - A step is a command of a git task: stage and command text, exit varint and signal text.
//   - Saved results are flags u8 (1: the rest follows, 2: with output, 4: it has a gap, 8: it may
//     repeat, 16: files are missing), work text, a list of layers, lists of unfinished and of
//     remade names, and the output. A layer or an output is hash text and size uvarint.
//   - Saved names are a list with the file names of each layer, then the lost and the outdated file
//     names. File names are a list of texts, and u8 (1: there are more).
//
// If "more" is 1, the list continues in the next frame, which has the same type. The handler
// receives the whole list. Frames of unknown types are skipped. A body that doesn't match its type
// closes the link.
type frameType uint8

// These are the frame types. The following rules say when each is sent.
//
// Each side sends a "ping" when the link comes up, and then every Config.KeepAlive. A ping echoes
// the other side's last stamp, along with how long ago that stamp was received. Both sides measure
// the round trip from this.
//
// Offers and their terms:
//   - A master sends "terms" before the first offer on a link, and then before each offer whose
//     terms differ. If it gets no terms, a worker treats no attempt as detached, and treats each
//     attempt with spec field 71, or with "on" in field 72, as forced.
//   - With the lease flag, a worker keeps an at-most-once attempt running for that
//     long without a link. If the attempt isn't detached, this applies only while the stream that
//     carries its terminal's keystrokes is open or, if there is no such stream, only if the link
//     ended because of silence.
//   - With the batch flag, a worker keeps what the run's tasks share. That ends with the link, or
//     with an "announce" that has the run's id and no spec.
//   - A worker that was set unavailable, or is pausing as a guest, sets flag 4 in its pings. It
//     rejects offers that aren't forced, with the code for draining.
//
// Waiting and preparation:
//   - A worker sends "holders" to masters whose attempts are waiting in its queue, whenever the
//     owners of its running tasks change, but at most once a second. The master only displays it.
//     "reserved" does the same for resources, and goes to all masters with attempts that need any.
//   - For a task with a setup or an image, a worker sends "preparing" at each step, and again on
//     each new link. The age is the time since the preparation began or, if the step is empty,
//     since it ended. The offer's timeout starts when the preparation ends. On a new link, every
//     other running attempt reports its age in this frame, with an empty step. Waiting for inputs
//     is also a step, which is reported after 250 ms and then once a second.
//   - A worker sends "setup log" once for all attempts of a run that are waiting for a setup. It
//     sends at most 8 KiB twice a second, and the rest when an attempt stops waiting. It starts
//     over on each new link. These frames don't count against the window.
//   - A worker answers "move" with a result that has the code busy and the cause "moved", or
//     doesn't answer at all. It sends "speed" before the result of a task with inputs, if it has
//     downloaded any since its last report.
//
// Checkpoints:
//   - A worker reports one "checkpoint" of an attempt at a time, and repeats it on each new link.
//     The master fetches the blob, which is a tree, by requesting the chunks that its earlier
//     copies lack. It answers once the copy is in its journal. The attempt's result waits for the
//     last answer.
//   - An attempt that "reattach" omits is stopped, but still reports its copies. It then ends with
//     the state unknown.
//
// Flow control and spools:
//   - An attempt's window is 256 KiB on each new link. When the master's readers have consumed a
//     whole window within two round trips, it sends "widen" with twice the size. Up to 1 MiB, 10 ms
//     are fast enough too. It repeats the last size after "reattach". A window is at most 4 MiB, and
//     all windows of a master or of a worker grow by at most 32 MiB in total. A worker may use less
//     than the full size, so a master sends "window" at the latest when it has consumed 192 KiB.
//   - For a durable attempt without a terminal, a worker keeps all output in a spool until the
//     "ack". It resumes at the offset that "reattach" gives, even if that is 0, and within the
//     window. The result follows the last byte, unless "cancel" kills the attempt or declares it
//     superfluous. A detached attempt keeps running in the meantime. An attempt that "reattach"
//     omits sends nothing from its spool.
//   - Once a spool has stopped growing, the worker keeps only the output that the master hasn't
//     credited, and "state" may give a later offset. After a period without a link, a detached
//     attempt's output may then exceed the window, and may have gaps, which "dropped" reports.
//   - A worker that can't read a spool closes the link. Its next "state" gives the offset just past
//     the spool.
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

	typeReservations frameType = 62
	typeSpaceFreed   frameType = 63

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

// Key identifies an attempt by its task and its number, which counts from 1.
type Key struct {
	Task tasks.ID
	N    uint32
}

// Offer is a task that a master asks a worker to run.
type Offer struct {
	Key
	Run        tasks.ID
	Index      uint32        // the task's index in its run, from 0
	Slots      uint32        // slots that the task takes; as an int32, it may be tasks.NoSlot or AllSlots
	Priority   int16         // the highest runs first
	Timeout    time.Duration // the attempt's maximum run time; 0 means no limit
	AtMostOnce bool          // the worker waits for a grant before it starts the attempt
	Durable    bool          // the task is in the master's journal, so the worker may store the outcome on disk
	Spec       []byte        // the task as encoded by AppendTask or AppendOffered
	Terms      Terms         // sent in a separate frame
}

// Load is how busy a node is, as a worker.
type Load struct {
	Slots, Busy, Queued uint32
	Draining            bool
	Unavailable         bool // it accepts only tasks with Terms.Forced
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

// Held describes an attempt that a master believes is on the worker, and how much of its output the
// master has received. Both counts are bytes of both streams together.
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
	// LinkDown is called after the last frame of a link. It returns the number of attempts that
	// were using that link.
	LinkDown(l *Link) int
}

// FromWorker handles the frames that workers send to a master. As with FromMaster, its methods are
// called in order and must not block. An outcome's Value and inline Outputs are valid only during
// the call, but the handler may keep its strings.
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

// ping is the keep-alive message that both nodes send. It echoes the receiver's last stamp, and
// says how long the sender held that stamp. The receiver subtracts this from the elapsed time to
// get the round trip.
type ping struct {
	stamp     uint64 // nanoseconds on the sender's clock, not 0
	echo      uint64 // the receiver's last stamp; 0 if none was received since the last ping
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
