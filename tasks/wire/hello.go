package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// These are the protocol versions that this node speaks. Nodes with version 1 use an incompatible
// gossip protocol, so they never share a pool with this one.
const (
	minVersion = 2
	maxVersion = 2
)

// handshakeTimeout bounds a handshake, on either side.
const handshakeTimeout = 5 * time.Second

// Hello identifies a node. Each string is at most 1,000 bytes of UTF-8 without control
// characters. All but Name are required.
type Hello struct {
	Cluster string
	Node    string // node id, constant through restarts
	Boot    string // changes at each start
	Name    string // for people
}

// maxHelloText leaves room in MaxHelloBytes for fields of later versions.
const maxHelloText = 1000

// validate returns an error for an invalid field.
func (h *Hello) validate() error {
	fields := [...]struct {
		name, value string
		required    bool
	}{
		{"cluster", h.Cluster, true},
		{"node", h.Node, true},
		{"boot", h.Boot, true},
		{"name", h.Name, false},
	}

	for _, f := range fields {
		switch {
		case f.value == "" && f.required:
			return fmt.Errorf("%s is empty, expected a word", f.name)
		case len(f.value) > maxHelloText:
			return fmt.Errorf("%s is %d bytes long, at most %d", f.name, len(f.value), maxHelloText)
		case f.value != phrase.Clean(f.value):
			return fmt.Errorf("%s is %.80q, expected UTF-8 without control characters", f.name, f.value)
		}
	}
	return nil
}

// hello is the first frame of each node. The serial number grows with each hello of one boot. It
// shows whether a node sent its hello before or after the existing link, see Hub.addLocked.
type hello struct {
	Hello
	min, max uint8
	serial   uint64
	rights   Rights // what the sender may send; not part of the frame
}

func appendHello(b []byte, h *hello) []byte {
	b, at := begin(b, typeHello)
	b = append(b, h.min, h.max)
	b = binary.BigEndian.AppendUint64(b, h.serial)
	for _, s := range [...]string{h.Cluster, h.Node, h.Boot, h.Name} {
		b = appendBytes(b, s)
	}
	return end(b, at)
}

// decodeHello decodes and validates the body of a hello frame. It ignores any data after the name,
// which later versions may add.
func decodeHello(b []byte) (*hello, error) {
	d := decoder{b: b}
	h := &hello{min: d.u8(), max: d.u8(), serial: d.u64()}
	h.Cluster = d.text()
	h.Node = d.text()
	h.Boot = d.text()
	h.Name = d.text()

	if d.bad {
		return nil, fmt.Errorf("%w: hello is cut off", ErrMalformed)
	}
	if err := h.validate(); err != nil {
		return nil, fmt.Errorf("%w: hello: %w", ErrMalformed, err)
	}
	return h, nil
}

// readHello reads the other node's hello, or the close frame that rejects the connection.
func readHello(r io.Reader) (*hello, error) {
	var head [headerBytes]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}

	t, n := decodeHeader(head[:])
	ofHandshake := t == typeHello || t == typeClose
	if n > MaxHelloBytes || !ofHandshake {
		return nil, fmt.Errorf("%w: it answered %q", ErrNotALink, head)
	}

	body := make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, err
	}
	if t == typeClose {
		return nil, decodeClose(body)
	}
	return decodeHello(body)
}

// readPreamble reads the bytes before a dialer's hello.
func readPreamble(r io.Reader) error {
	var b [len(Preamble)]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return err
	}
	if string(b[:]) != Preamble {
		return fmt.Errorf("%w: it began with %q", ErrNotALink, b)
	}
	return nil
}

// checkCompatible returns an error if this node can't have a link with the sender of h. self is
// this node's own hello.
func (h *hello) checkCompatible(self *hello) error {
	switch {
	case h.max < self.min || h.min > self.max:
		return fmt.Errorf("%w: %d to %d here, %d to %d there", ErrVersion, self.min, self.max, h.min, h.max)
	case h.Cluster != self.Cluster:
		return ErrOtherCluster
	case h.Node == self.Node:
		return ErrSelf
	}
	return nil
}

// greet does the dialer's half of the handshake. It sends self and returns the hello of the other
// node. It fails if that is not the node with the given id.
func greet(conn net.Conn, self *hello, node string) (*hello, error) {
	if _, err := conn.Write(appendHello([]byte(Preamble), self)); err != nil {
		return nil, err
	}

	h, err := readHello(conn)
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("%w: it hung up without an answer", ErrNotALink)
	case err != nil:
		return nil, err
	}

	if err := h.checkCompatible(self); err != nil {
		return nil, err
	}
	if h.Node != node {
		return nil, fmt.Errorf("%w: its ID is %q and its name %q, expected the ID %q", ErrWrongNode, h.Node, h.Name, node)
	}
	return h, nil
}
