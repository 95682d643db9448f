package membership

import (
	"maps"
	"sync"
)

// reason is the reason for rejecting received data. It is also the error.
type reason string

const (
	reasonSize         reason = "packet_size"
	reasonUnsealed     reason = "packet_unsealed"
	reasonUnknownKey   reason = "packet_unknown_key"
	reasonForged       reason = "packet_forged"
	reasonReplayed     reason = "packet_replayed"
	reasonLabel        reason = "packet_label"
	reasonRate         reason = "packet_rate"
	reasonTotalRate    reason = "packet_total_rate"
	reasonType         reason = "packet_type"
	reasonForm         reason = "packet_form"
	reasonChecksum     reason = "packet_checksum"
	reasonIncarnation  reason = "incarnation"
	reasonName         reason = "name"
	reasonMeta         reason = "metadata"
	reasonVersion      reason = "protocol_version"
	reasonAddress      reason = "address"
	reasonSource       reason = "ping_source"
	reasonTarget       reason = "ping_target"
	reasonFull         reason = "too_many_members"
	reasonStreams      reason = "too_many_streams"
	reasonStreamForm   reason = "stream_form"
	reasonStreamLimits reason = "stream_limits"
	reasonStreamSlow   reason = "stream_slow"
	reasonMessage      reason = "message_form"
	reasonConflict     reason = "address_conflict"
	reasonMessageQueue reason = "message_queue_full"
	reasonCopy         reason = "packet_copy"
	reasonRelay        reason = "packet_to_relay"
)

// reasons has all of the above.
var reasons = []reason{
	reasonSize, reasonUnsealed, reasonUnknownKey, reasonForged, reasonReplayed, reasonLabel, reasonRate,
	reasonTotalRate, reasonType, reasonForm, reasonChecksum, reasonIncarnation, reasonName, reasonMeta,
	reasonVersion, reasonAddress, reasonSource, reasonTarget, reasonFull, reasonStreams, reasonStreamForm,
	reasonStreamLimits, reasonStreamSlow, reasonMessage, reasonConflict, reasonMessageQueue, reasonCopy, reasonRelay,
}

// RefusalReasons returns the keys that Stats.Refused can have.
func RefusalReasons() []string {
	words := make([]string, len(reasons))
	for i, r := range reasons {
		words[i] = string(r)
	}
	return words
}

func (r reason) Error() string { return "refused: " + string(r) }

// RefusedUnknownKey is the reason in Stats.Refused for packets sealed with an unknown key: that of another
// pool, or a newer one.
const RefusedUnknownKey = string(reasonUnknownKey)

// counters counts rejections by reason. It is safe for concurrent use.
type counters struct {
	mu sync.Mutex
	by map[string]uint64
}

func (c *counters) add(r reason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by == nil {
		c.by = make(map[string]uint64)
	}
	c.by[string(r)]++
}

// Stats are statistics of a Pool since its start.
type Stats struct {
	Members map[Status]int // by status, this node included

	// HealthScore is memberlist's health score of this node: 0 is healthy. From about 3 on, its
	// reports of failed members are unreliable.
	HealthScore int

	// Refused counts rejected and dropped input by reason.
	Refused map[string]uint64

	PacketsIn, PacketsOut uint64
	Streams               int // open streams accepted from other nodes

	DocumentsFetched    uint64
	DocumentFetchErrors uint64

	Joins      uint64 // successful push/pulls with seeds, absent peers and members
	JoinErrors uint64

	// Twin is true if another process has run with this node's id, which indicates a copied state
	// directory.
	Twin bool
}

// Stats returns current statistics.
func (p *Pool) Stats() Stats {
	s := Stats{
		Members:             make(map[Status]int),
		Refused:             make(map[string]uint64),
		PacketsIn:           p.transport.packetsIn.Load(),
		PacketsOut:          p.transport.packetsOut.Load(),
		Streams:             len(p.transport.streams.slots),
		DocumentsFetched:    p.docs.fetched.Load(),
		DocumentFetchErrors: p.docs.errors.Load(),
		Joins:               p.joins.Load(),
		JoinErrors:          p.joinErrors.Load(),
		Twin:                p.twin.Load(),
	}
	for _, m := range p.view.members() {
		s.Members[m.Status]++
	}
	p.counters.mu.Lock()
	maps.Copy(s.Refused, p.counters.by)
	p.counters.mu.Unlock()
	if p.running() {
		s.HealthScore = p.list.GetHealthScore()
	}
	return s
}
