package wire

import (
	"encoding/binary"
	"math"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// MaxHolders is the highest number of owners in a holders frame. The sender cuts off the rest.
const MaxHolders = 32

// Holder is an owner whose tasks take slots of a worker.
type Holder struct {
	Owner string
	Slots int
}

// HoldersHandler is implemented by a FromWorker that explains why tasks are waiting. If it isn't
// implemented, the link skips holders frames.
type HoldersHandler interface {
	// Holders reports whose tasks occupy the slots of a worker at which this master's attempts are
	// waiting.
	Holders(l *Link, holders []Holder)
}

// SendHolders reports whose tasks take the slots of this worker.
func (l *Link) SendHolders(holders []Holder) error {
	return l.send(func(b []byte) []byte { return appendHolders(b, holders) })
}

func appendHolders(b []byte, holders []Holder) []byte {
	b, at := begin(b, typeHolders)
	b = appendCounted(b, holders[:min(len(holders), MaxHolders)], func(b []byte, h Holder) []byte {
		return binary.AppendUvarint(appendBytes(b, h.Owner), uint64(h.Slots))
	})
	return end(b, at)
}

// handleHolders decodes a holders frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleHolders(b []byte, to FromWorker) bool {
	const minHolderBytes = 2

	d := decoder{b: b}
	n := d.count(minHolderBytes)
	if n > MaxHolders {
		return false
	}

	holders := make([]Holder, n)
	for i := range holders {
		holders[i].Owner = phrase.Line(d.text())
		holders[i].Slots = int(d.uvarint(math.MaxInt32))
	}
	if !d.done() {
		return false
	}

	if h, ok := to.(HoldersHandler); ok {
		h.Holders(l, holders)
	}
	return true
}
