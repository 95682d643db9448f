package bus

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/packet"
)

// Limits of events.
const (
	MaxDataBytes = 1 << 20 // maximum size of the data in an event or a reply
	// InlineBytes is the size of the largest broadcast event, including its name and 24 bytes of
	// overhead, that is sent inside gossip. Receivers fetch larger events from the sender.
	InlineBytes = 512
)

// ErrTooLarge is returned for data above MaxDataBytes.
var ErrTooLarge = message.ErrTooLarge

// Event is an event that this node received, or a report that it missed some.
type Event struct {
	Name    string
	From    string // id of the node that sent it
	Lamport uint64 // larger than that of every event that the sender had sent or received before
	Data    message.Data
	Request bool // the sender waits for a reply

	// Boot identifies the process that sent the event, and changes when the sender restarts. Number
	// is the event's position among the events that this process has sent, starting at 1. Direct is
	// true unless the event was broadcast; the two kinds are numbered separately. All three fields
	// are set only in events from other nodes.
	Boot   string
	Number uint64
	Direct bool

	// Missed is the number of broadcasts that the sender no longer had when this node requested
	// them. If it is above 0, this Event only reports that loss, and From is the only other field
	// set.
	Missed uint64
}

// Peer is a node of the pool.
type Peer struct {
	ID, Name string
	Boot     string        // changes each time the node starts
	Known    time.Duration // time since this node saw this Boot join or return
}

// item is an event without its sender.
type item struct {
	seq, lamport uint64 // seq is 0 unless the event is a broadcast
	at           time.Time
	name         string
	data         message.Data
	size         int // encoded size or slightly more; set only in the log
}

// appendHead encodes the event up to, but not including, the bytes of its data, which the caller
// appends next. All messages use this format for events. A uvarint is encoded as in
// encoding/binary.
//
//	size      field
//	uvarint   age: ms since the event was sent
//	uvarint   seq: number among the sender's broadcasts, from 1; 0 for a direct event
//	uvarint   lamport
//	1+n       name, preceded by its length
//	1         encoding of the data: 0 none, 1 JSON, 2 msgpack
//	uvarint+n data, preceded by its length
func (it *item) appendHead(b []byte, now time.Time) []byte {
	b = binary.AppendUvarint(b, uint64(max(0, now.Sub(it.at).Milliseconds())))
	b = binary.AppendUvarint(b, it.seq)
	b = binary.AppendUvarint(b, it.lamport)
	b = packet.AppendText(b, it.name)
	b = append(b, byte(message.EncodingOf(it.data)))
	return binary.AppendUvarint(b, uint64(it.data.Len()))
}

var errMalformed = errors.New("malformed message of the bus")

// reader decodes messages of other nodes.
type reader struct{ packet.Reader }

func newReader(b []byte) *reader { return &reader{packet.Reader{Rest: b}} }

func (r *reader) uvarint() uint64 { return r.Number(math.MaxUint64) }

// data reads an event's data. The result shares memory with the message.
func (r *reader) data() message.Data {
	e := message.Encoding(r.Byte())
	b := r.Bytes(r.uvarint())
	if !isValidData(e, b) {
		r.Fail()
	}

	if r.Bad || e == message.None {
		return message.Data{}
	}
	return message.Encoded(e, b)
}

// age reads a duration that is encoded in milliseconds.
func (r *reader) age() time.Duration {
	return time.Duration(min(r.uvarint(), math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

// item reads an event, and converts its age to a time on this node's clock.
func (r *reader) item() item {
	it := item{
		at:      time.Now().Add(-r.age()),
		seq:     r.uvarint(),
		lamport: r.uvarint(),
		name:    r.Text(),
		data:    r.data(),
	}
	if !r.Bad && message.CheckName(it.name) != nil {
		r.Fail()
	}
	return it
}

// end returns errMalformed unless the whole message was read without an error.
func (r *reader) end() error {
	if r.Bad || len(r.Rest) > 0 {
		return errMalformed
	}
	return nil
}

// reserved lists the names of the events that an agent generates itself. Check rejects them, so that
// an event from a user can't be mistaken for one of the agent's.
var reserved = []string{
	"workerAvailable", "workerUnavailable", "masterAvailable", "masterUnavailable", "trackerAvailable", "trackerUnavailable",
	"update", "task", "taskReceived", "workerTaskComplete", "missed",
}

// isValidData reports whether the received bytes b are acceptable as data in encoding e. It
// validates JSON, but not msgpack.
func isValidData(e message.Encoding, b []byte) bool {
	if len(b) > MaxDataBytes {
		return false
	}

	switch e {
	case message.None:
		return len(b) == 0
	case message.JSON:
		return json.Valid(b)
	}
	return e == message.Msgpack
}

// appendData appends the encoding, the length and the bytes.
func appendData(b []byte, d message.Data) []byte {
	b = append(b, byte(message.EncodingOf(d)))
	b = binary.AppendUvarint(b, uint64(d.Len()))
	return append(b, message.BytesOf(d)...)
}
