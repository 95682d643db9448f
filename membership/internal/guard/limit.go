package guard

import (
	"net/netip"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"
)

// Limits on received packets.
const (
	sourceRate  = 300 // per second and source
	sourceBurst = 600
	totalRate   = 10000 // per second
	totalBurst  = 10000
	maxSources  = 8192 // sources remembered; the one that has been silent longest is forgotten first
)

// Limiter limits the rate of packets, per source and in total. A source is an address with port, so
// that each of many nodes behind one address has its own limit.
type Limiter struct {
	total *rate.Limiter

	sources *lru.Cache[netip.AddrPort, *rate.Limiter]
}

func NewLimiter() *Limiter {
	sources, _ := lru.New[netip.AddrPort, *rate.Limiter](maxSources) // fails only without a size
	return &Limiter{total: rate.NewLimiter(totalRate, totalBurst), sources: sources}
}

// Allow counts a packet. It returns a rejection if the packet exceeds a limit.
func (l *Limiter) Allow(from netip.AddrPort, now time.Time) error {
	source, known := l.sources.Get(from)
	if !known {
		source = rate.NewLimiter(sourceRate, sourceBurst)
		l.sources.Add(from, source)
	}

	// The source's own limit comes first, so that its excess does not use up the total.
	if !source.AllowN(now, 1) {
		return ReasonRate
	}
	if !l.total.AllowN(now, 1) {
		return ReasonTotalRate
	}
	return nil
}
