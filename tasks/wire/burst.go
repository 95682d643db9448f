package wire

import "github.com/scagent/scagent/tasks"

// MaxBurst is the most frames in a Burst. It bounds how long a handler holds its lock.
const MaxBurst = 128

// Burst is a series of consecutive offers, or consecutive results, that were received in one read.
// It lets the handler take its lock and wake other goroutines once for all of them. The handler
// must read the burst to its end.
type Burst struct {
	link      *Link
	rest      []byte // the received bytes that haven't been read yet
	frames    int    // the number of frames read
	malformed bool   // the last frame read was malformed
}

// OffersHandler is a FromMaster that accepts offers in bursts. Single offers still go to Offer.
type OffersHandler interface {
	Offers(*Link, *Burst)
}

// ResultsHandler is a FromWorker that accepts results in bursts. Single results still go to Result.
type ResultsHandler interface {
	Results(*Link, *Burst)
}

// handleBurst handles the frames of type t at the start of rest, if their handler accepts bursts.
// The preceding frame must have had the same type, so that handle has already checked the other
// node's rights.
func (l *Link) handleBurst(t frameType, rest []byte) Burst {
	if _, found := bodyOf(t, rest); !found {
		return Burst{rest: rest}
	}

	l.burst = Burst{link: l, rest: rest}
	defer func() { l.burst = Burst{} }() // so that the read buffer can be freed

	switch t {
	case typeOffer:
		if h, ok := l.hub.cfg.Worker.(OffersHandler); ok {
			h.Offers(l, &l.burst)
		}
	case typeResult:
		if h, ok := l.hub.cfg.Master.(ResultsHandler); ok {
			h.Results(l, &l.burst)
		}
	}
	return l.burst
}

// bodyOf returns the body of the first frame in b, if that frame is complete and has the type want.
func bodyOf(want frameType, b []byte) (body []byte, found bool) {
	if len(b) < headerBytes {
		return nil, false
	}

	t, n := decodeHeader(b)
	b = b[headerBytes:]
	if t != want || n > MaxFrameBytes || int(n) > len(b) {
		return nil, false
	}
	return b[:n:n], true
}

// next returns the body of the next frame.
func (b *Burst) next(t frameType) (body []byte, found bool) {
	if b.frames == MaxBurst {
		return nil, false
	}

	if body, found = bodyOf(t, b.rest); found {
		b.rest = b.rest[headerBytes+len(body):]
		b.frames++
	}
	return body, found
}

// Offers yields the offers in the burst. Each is valid only until the next iteration.
func (b *Burst) Offers(yield func(*Offer) bool) {
	for {
		body, found := b.next(typeOffer)
		if !found {
			return
		}

		b.malformed = !decodeOffer(body, &b.link.offer)
		if b.malformed || !yield(&b.link.offer) {
			return
		}
	}
}

// Results yields the results in the burst. Each outcome is valid only until the next iteration.
func (b *Burst) Results(yield func(Key, *tasks.Outcome) bool) {
	for {
		body, found := b.next(typeResult)
		if !found {
			return
		}

		k, ok := b.link.readResult(body)
		b.malformed = !ok
		if b.malformed || !yield(k, &b.link.outcome) {
			return
		}
	}
}
