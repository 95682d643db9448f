package wire

import (
	"encoding/binary"
	"math"

	"github.com/scagent/scagent/tasks/internal/reserved"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxReservations is the highest number of entries in a reservations frame. The sender cuts off the rest.
const maxReservations = 256

// ReservationsHandler is implemented by a FromWorker that explains why tasks are waiting. If it
// isn't implemented, the link skips reservations frames.
type ReservationsHandler interface {
	// Reservations reports whose tasks have reserved the resources of a worker.
	Reservations(l *Link, list reserved.List)
}

// SendReservations reports whose tasks have reserved the resources of this worker.
func (l *Link) SendReservations(list reserved.List) error {
	return l.send(func(b []byte) []byte { return appendReservations(b, list) })
}

func appendReservations(b []byte, list reserved.List) []byte {
	b, at := begin(b, typeReservations)
	b = appendCounted(b, list[:min(len(list), maxReservations)], func(b []byte, e reserved.Entry) []byte {
		return binary.AppendUvarint(appendBytes(appendBytes(b, e.Name), e.Owner), uint64(e.Amount))
	})
	return end(b, at)
}

// handleReservations decodes a reservations frame and calls its handler. It returns false if the
// body is malformed.
func (l *Link) handleReservations(b []byte, to FromWorker) bool {
	const minEntryBytes = 3

	d := decoder{b: b}
	n := d.count(minEntryBytes)
	if n > maxReservations {
		return false
	}

	list := make(reserved.List, n)
	for i := range list {
		list[i].Name = phrase.Line(d.text())
		list[i].Owner = phrase.Line(d.text())
		list[i].Amount = int64(d.uvarint(math.MaxInt64))
	}
	if !d.done() {
		return false
	}

	if h, ok := to.(ReservationsHandler); ok {
		h.Reservations(l, list)
	}
	return true
}
