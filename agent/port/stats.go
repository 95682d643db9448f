package port

import (
	"sync/atomic"
	"syscall"
)

// Reason is why a connection was closed and not passed on.
type Reason int

// The reasons for refusing a connection.
const (
	RefusedOffLink   Reason = iota // Config.Allow rejected its source
	RefusedStrangers               // maxStrangers was reached, and a newer connection replaced it
	RefusedSource                  // maxPerSource was reached for its source
	RefusedSilent                  // no first byte within Config.FirstByteTimeout
	RefusedGone                    // ended or reset before the first byte
	RefusedTLS                     // TLS, but Config.TLS is not set
	RefusedHandshake               // the TLS handshake failed or took too long
	RefusedPlain                   // no TLS, but Config.TLS is set
	RefusedHops                    // it passed a router, see Config.DirectOnly
	RefusedToken                   // nobody is waiting for its Token
	RefusedBacklog                 // maxBacklog was reached for the listener of its sort
	RefusedClosed                  // the listener of its sort, or the Port, was closed
	reasons          = iota
)

// String returns the reason as one word, which metrics use as a label.
func (r Reason) String() string {
	return nameOf("reason", int(r), "off_link", "strangers", "source", "silent", "gone", "tls", "handshake", "plain", "hops", "token", "backlog", "closed")
}

// isLimit reports whether the reason is a limit, which operators should know about.
func (r Reason) isLimit() bool {
	return r == RefusedStrangers || r == RefusedSource || r == RefusedBacklog
}

// Stats are counts since Open.
type Stats struct {
	Sorted         map[Sort]uint64   // connections by protocol, including refused ones; TLS ones also count under the inner protocol
	Refused        map[Reason]uint64 // connections that the Port closed
	PacketsRefused map[Reason]uint64 // packets that the Port dropped: RefusedOffLink and RefusedHops
	AcceptErrors   uint64            // failed accepts; each is tried again
	PacketsDropped uint64            // packets lost because they weren't read in time; only on Linux and memnet
}

// counts are the atomic counters behind Stats.
type counts struct {
	sorted       [sorts]atomic.Uint64
	refused      [reasons]atomic.Uint64
	packets      [reasons]atomic.Uint64
	acceptErrors atomic.Uint64
}

// Stats returns the current counts. Every Sort and Reason is in its map.
func (p *Port) Stats() Stats {
	return Stats{
		Sorted:  byKey[Sort](p.counts.sorted[:]),
		Refused: byKey[Reason](p.counts.refused[:]),
		PacketsRefused: map[Reason]uint64{
			RefusedOffLink: p.counts.packets[RefusedOffLink].Load(),
			RefusedHops:    p.counts.packets[RefusedHops].Load(),
		},
		AcceptErrors:   p.counts.acceptErrors.Load(),
		PacketsDropped: p.packetsDropped(),
	}
}

func byKey[K ~int](counts []atomic.Uint64) map[K]uint64 {
	m := make(map[K]uint64, len(counts))
	for i := range counts {
		m[K(i)] = counts[i].Load()
	}
	return m
}

func (p *Port) packetsDropped() uint64 {
	switch c := p.packets.(type) {
	case interface{ Dropped() uint64 }: // memnet's
		return c.Dropped()
	case syscall.Conn:
		return kernelDrops(c)
	}
	return 0
}
