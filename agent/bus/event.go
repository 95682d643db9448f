package bus

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Limits of events.
const (
	MaxDataBytes = 1 << 20 // of the data of an event or a reply
	// InlineBytes is the largest event to all, with its name, that travels inside gossip.
	// Receivers fetch larger ones from the sender.
	InlineBytes = 512
)

// ErrTooLarge is returned for data above MaxDataBytes.
var ErrTooLarge = errors.New("too much data for an event")

// Event is an event that this node received, or a report that it missed some.
type Event struct {
	Name    string
	From    string // id of the node that sent it
	Lamport uint64 // larger than that of every event that the sender had sent or received before
	Data    Data
	Request bool // the sender waits for a reply

	// Missed is above 0 in a report, which has no other field but From: the number of events to
	// all that the sender no longer had when this node requested them.
	Missed uint64
}

// Peer is a node of the pool.
type Peer struct {
	ID, Name string
	Boot     string        // changes with each start
	Known    time.Duration // time since this node first heard of this start
}

// item is an event without its sender.
type item struct {
	seq, lamport uint64 // seq is 0 unless the event is for all
	at           time.Time
	name         string
	data         Data
	size         int // in the log: the number of encoded bytes, or a few more
}

// appendHead appends the event without the bytes of its data, which the caller appends next. All
// messages have the same format for events. A uvarint is encoded as in encoding/binary.
//
//	size      field
//	uvarint   age: ms since it was sent
//	uvarint   seq: number among the sender's events to all, from 1; 0 for others
//	uvarint   lamport
//	1+n       name, its length first
//	1         encoding of the data: 0 none, 1 JSON, 2 msgpack
//	uvarint+n data, its length first
func (it *item) appendHead(b []byte, now time.Time) []byte {
	b = binary.AppendUvarint(b, uint64(max(0, now.Sub(it.at).Milliseconds())))
	b = binary.AppendUvarint(b, it.seq)
	b = binary.AppendUvarint(b, it.lamport)
	b = packet.AppendText(b, it.name)
	b = append(b, byte(it.data.encoding))
	return binary.AppendUvarint(b, uint64(len(it.data.bytes)))
}

var errMalformed = errors.New("malformed message of the bus")

// reader decodes messages of other nodes.
type reader struct{ packet.Reader }

func newReader(b []byte) *reader { return &reader{packet.Reader{Rest: b}} }

func (r *reader) uvarint() uint64 { return r.Number(math.MaxUint64) }

// data returns data that shares the bytes of the message.
func (r *reader) data() Data {
	e := Encoding(r.Byte())
	b := r.Bytes(r.uvarint())
	if !e.allows(b) {
		r.Fail()
	}

	if r.Bad || e == None {
		return Data{}
	}
	return Data{e, b}
}

// age reads milliseconds.
func (r *reader) age() time.Duration {
	return time.Duration(min(r.uvarint(), math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

// item reads an event. Its time is by the clock of this node.
func (r *reader) item() item {
	it := item{
		at:      time.Now().Add(-r.age()),
		seq:     r.uvarint(),
		lamport: r.uvarint(),
		name:    r.Text(),
		data:    r.data(),
	}
	if !r.Bad && CheckName(it.name) != nil {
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

// MaxNameBytes is the longest name of an event.
const MaxNameBytes = 128

// ErrBadName is returned for an invalid name of an event, or an invalid pattern.
var ErrBadName = errors.New("not the name of an event")

var (
	isName    = text.MustCompile(`^[\w-]+(\.[\w-]+)*$`)
	isPattern = text.MustCompile(`^(([\w-]+|\*)(\.([\w-]+|\*))*(\.\*\*)?|\*\*)$`)
)

// CheckName returns an error if s is not a valid name for an event. A name has parts of
// letters, digits, _ and -, with dots between them.
func CheckName(s string) error {
	switch {
	case s == "" || len(s) > MaxNameBytes:
		return fmt.Errorf("%w: the name has %d bytes; want 1 to %d", ErrBadName, len(s), MaxNameBytes)
	case !isName.MatchString(s):
		return fmt.Errorf("%w: %q; want parts of letters, digits, _ and -, with dots between them, such as build.done", ErrBadName, s)
	}
	return nil
}

// reserved are the names of events that an agent makes itself. Nobody can send an event with such a
// name, so receivers can trust it.
var reserved = []string{
	"workerAvailable", "workerUnavailable", "masterAvailable", "masterUnavailable", "trackerAvailable", "trackerUnavailable",
	"update", "task", "taskReceived", "workerTaskComplete", "missed",
}

// Pattern matches names. The part * stands for any one part of a name, and ** at the end for
// one or more: build.* matches build.done and not build.linux.done, build.** matches both,
// neither matches build, and ** matches every name.
type Pattern string

// ParsePattern checks a pattern.
func ParsePattern(s string) (Pattern, error) {
	switch {
	case len(s) <= MaxNameBytes && isPattern.MatchString(s):
		return Pattern(s), nil
	case strings.Contains(s, "*"):
		return "", fmt.Errorf("%w: %q; * stands for a whole part, and ** for one or more at the end, as in build.* and build.**", ErrBadName, s)
	}
	return "", CheckName(s)
}

// Match reports whether p matches a name.
func (p Pattern) Match(name string) bool {
	pattern := string(p)
	for {
		if pattern == "**" {
			return true
		}

		want, restWant, moreWant := strings.Cut(pattern, ".")
		got, rest, more := strings.Cut(name, ".")
		if want != "*" && want != got || moreWant != more {
			return false
		}
		if !more {
			return true
		}
		pattern, name = restWant, rest
	}
}

// Data is the encoded data of an event or a reply: JSON if it comes from a command line or
// the HTTP API, msgpack if it comes from Go. The zero Data is no data. Data is immutable.
type Data struct {
	encoding Encoding
	bytes    []byte
}

// Encoding is the encoding of Data. Its numbers are part of the protocol.
type Encoding uint8

const (
	None    Encoding = 0
	JSON    Encoding = 1
	Msgpack Encoding = 2
)

// allows reports whether received data may have this encoding. It does not decode msgpack.
func (e Encoding) allows(b []byte) bool {
	if len(b) > MaxDataBytes {
		return false
	}

	switch e {
	case None:
		return len(b) == 0
	case JSON:
		return json.Valid(b)
	}
	return e == Msgpack
}

// ErrNoData is returned when the zero Data is decoded.
var ErrNoData = errors.New("the event carries no data")

// Pack encodes any value that go-msgpack can encode. It returns the zero Data for nil, and
// accepts JSON as json.RawMessage.
func Pack(v any) (Data, error) {
	switch v := v.(type) {
	case nil:
		return Data{}, nil
	case Data:
		return v, nil
	case json.RawMessage:
		return FromJSON(v)
	}

	b, err := tasks.Pack(v)
	return Data{Msgpack, b}, err
}

// FromJSON returns JSON as Data, and the zero Data for an empty b.
func FromJSON(b []byte) (Data, error) {
	if len(b) == 0 {
		return Data{}, nil
	}

	var buf bytes.Buffer
	if err := json.Compact(&buf, b); err != nil {
		return Data{}, fmt.Errorf("the data is not JSON: %w", err)
	}
	return Data{JSON, buf.Bytes()}, nil
}

// append appends the encoding, the length and the bytes.
func (d *Data) append(b []byte) []byte {
	b = append(b, byte(d.encoding))
	b = binary.AppendUvarint(b, uint64(len(d.bytes)))
	return append(b, d.bytes...)
}

// Len returns the size in bytes.
func (d *Data) Len() int {
	if d == nil {
		return 0
	}
	return len(d.bytes)
}

// IsZero reports whether there is no data.
func (d Data) IsZero() bool { return len(d.bytes) == 0 }

// Decode decodes d into v, a pointer, as encoding/json or go-msgpack do. It returns ErrNoData
// if there is no data.
func (d Data) Decode(v any) error {
	switch d.encoding {
	case JSON:
		return json.Unmarshal(d.bytes, v)
	case Msgpack:
		return tasks.Unpack(d.bytes, v)
	}
	return ErrNoData
}

// MarshalJSON returns d as JSON, or an error for values that JSON cannot represent, such as NaN.
func (d Data) MarshalJSON() ([]byte, error) {
	switch d.encoding {
	case JSON:
		return d.bytes, nil
	case Msgpack:
		return tasks.PackedJSON(d.bytes)
	}
	return []byte("null"), nil
}

// UnmarshalJSON sets d to JSON, and to the zero Data for null.
func (d *Data) UnmarshalJSON(b []byte) (err error) {
	if string(b) == "null" {
		*d = Data{}
		return nil
	}
	*d, err = FromJSON(b)
	return err
}
