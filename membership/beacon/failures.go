package beacon

import (
	"cmp"
	"log"
	"sync"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// sendFailures tracks the IP families that can't send to other hosts. Conn.Send hides these
// failures, because it succeeds if any socket does, even the loopback socket. The zero value is
// ready to use.
type sendFailures struct {
	mu       sync.Mutex
	byFamily map[string]error // the error for the last datagram; nil for a family that sent it
}

// record takes the result of each socket for one datagram. It logs a family that has begun to fail on all its interfaces.
// Single interfaces are not logged, because tunnels and the like often cannot multicast.
func (f *sendFailures) record(results map[socketKey]error, logger *log.Logger) {
	byFamily := map[string]error{}
	for k, err := range results {
		if k.src.IsLoopback() {
			continue
		}

		family := "IPv6"
		if k.src.Is4() {
			family = "IPv4"
		}
		if _, isKnown := byFamily[family]; !isKnown || err == nil {
			byFamily[family] = err
		}
	}

	f.mu.Lock()
	before := f.byFamily
	f.byFamily = byFamily
	f.mu.Unlock()

	ipv4Error, hasIPv4 := byFamily["IPv4"]
	for family, err := range byFamily {
		if err == nil || before[family] != nil {
			continue
		}

		// IPv6 often fails just after an interface comes up, and IPv4 is enough to find the pool.
		write := logs.From(logger).Warn
		if hasIPv4 && ipv4Error == nil {
			write = logs.From(logger).Debug
		}
		write("beacon: cannot send over "+family+", will try again", "error", err)
	}
}

// ofAllFamilies returns an error if the last datagram could be sent over neither IPv4 nor IPv6.
func (f *sendFailures) ofAllFamilies() error {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, err := range f.byFamily {
		if err == nil {
			return nil
		}
	}
	return cmp.Or(f.byFamily["IPv4"], f.byFamily["IPv6"])
}

// SendError returns the reason why the last announcement couldn't be sent to other hosts on any
// interface, or nil if it was sent. It is always nil unless the Beacon uses the host's real
// network.
func (b *Beacon) SendError() error {
	b.mu.Lock()
	conn, isOfHost := b.conn.(*multicastConn)
	b.mu.Unlock()

	if !isOfHost {
		return nil
	}
	return conn.failures.ofAllFamilies()
}
