package wire

import (
	"encoding/binary"
	"time"
)

// Terms say how a worker treats an attempt. They follow from the options of the job, and are not part of the stored task.
// A link sends them before an offer, unless they equal those of the previous offer.
type Terms struct {
	Stated   bool          // false if the master is too old to send terms
	Forced   bool          // the attempt may start on a worker that was set unavailable
	Detached bool          // the attempt runs to its end without the master
	Batch    bool          // more tasks of the run may follow, until the master withdraws the run's id
	GiveUp   time.Duration // how long the master waits for a silent worker; 0 means the default
	Lease    time.Duration // how long an at-most-once attempt runs without a link; 0 means the worker's own lease

	MayDecline bool // the worker may return the command unstarted if a program is missing
	OneAtATime bool // the run is a batch whose tasks never overlap
	IsLast     bool // the task has no retries left
}

// The flags of terms. A receiver ignores others.
const (
	flagForced     = 1 << 0
	flagDetached   = 1 << 1
	flagBatch      = 1 << 2
	flagLease      = 1 << 3
	flagDecline    = 1 << 4
	flagOneAtATime = 1 << 5
	flagLast       = 1 << 6
)

// appendChangedTermsLocked appends a terms frame if t differs from the terms last sent. The caller
// holds mu.
func (l *Link) appendChangedTermsLocked(b []byte, t Terms) []byte {
	if t == l.sentTerms {
		return b
	}

	l.sentTerms = t
	return appendTerms(b, t)
}

func appendTerms(b []byte, t Terms) []byte {
	b, at := begin(b, typeTerms)
	flags := flagIf(t.Forced, flagForced) | flagIf(t.Detached, flagDetached) | flagIf(t.Batch, flagBatch)
	flags |= flagIf(t.Lease > 0, flagLease) | flagIf(t.MayDecline, flagDecline) | flagIf(t.OneAtATime, flagOneAtATime)
	flags |= flagIf(t.IsLast, flagLast)

	b = append(b, flags)
	b = binary.BigEndian.AppendUint64(b, uint64(max(t.GiveUp, 0)))
	if t.Lease > 0 {
		b = binary.BigEndian.AppendUint64(b, uint64(t.Lease))
	}
	return end(b, at)
}

// decodeTerms decodes the body of a terms frame, and reports whether it is valid. It ignores any
// data after the known fields, which later versions may add.
func decodeTerms(b []byte, t *Terms) bool {
	d := decoder{b: b}
	flags := d.u8()

	t.Stated = true
	t.Forced = flags&flagForced != 0
	t.Detached = flags&flagDetached != 0
	t.Batch = flags&flagBatch != 0
	t.MayDecline = flags&flagDecline != 0
	t.OneAtATime = flags&flagOneAtATime != 0
	t.IsLast = flags&flagLast != 0
	t.GiveUp = time.Duration(d.u64())

	t.Lease = 0
	if flags&flagLease != 0 {
		t.Lease = time.Duration(d.u64())
	}
	return !d.bad && t.GiveUp >= 0 && t.Lease >= 0
}

// DetachHandler is implemented by a FromMaster whose attempts can become detached. If it isn't
// implemented, the link skips detach frames.
type DetachHandler interface {
	// Detach sets Terms.Detached and Terms.Lease of an attempt.
	Detach(l *Link, k Key, lease time.Duration)
}

// SendDetach says that the job of an attempt was detached after its offer. It does not block.
func (l *Link) SendDetach(k Key, lease time.Duration) error {
	return l.send(func(b []byte) []byte {
		return appendKeyed(b, typeDetach, k, binary.BigEndian.AppendUint64(nil, uint64(lease))...)
	})
}
