package guard

import (
	"maps"
	"sync"
)

// Reason says why received data was rejected. It implements error.
type Reason string

const (
	ReasonSize         Reason = "packet_size"
	ReasonUnsealed     Reason = "packet_unsealed"
	ReasonUnknownKey   Reason = "packet_unknown_key"
	ReasonForged       Reason = "packet_forged"
	ReasonReplayed     Reason = "packet_replayed"
	ReasonLabel        Reason = "packet_label"
	ReasonRate         Reason = "packet_rate"
	ReasonTotalRate    Reason = "packet_total_rate"
	ReasonType         Reason = "packet_type"
	ReasonForm         Reason = "packet_form"
	ReasonChecksum     Reason = "packet_checksum"
	ReasonIncarnation  Reason = "incarnation"
	ReasonName         Reason = "name"
	ReasonMeta         Reason = "metadata"
	ReasonVersion      Reason = "protocol_version"
	ReasonAddress      Reason = "address"
	ReasonSource       Reason = "ping_source"
	ReasonTarget       Reason = "ping_target"
	ReasonFull         Reason = "too_many_members"
	ReasonStreams      Reason = "too_many_streams"
	ReasonStreamForm   Reason = "stream_form"
	ReasonStreamLimits Reason = "stream_limits"
	ReasonStreamSlow   Reason = "stream_slow"
	ReasonMessage      Reason = "message_form"
	ReasonConflict     Reason = "address_conflict"
	ReasonMessageQueue Reason = "message_queue_full"
	ReasonCopy         Reason = "packet_copy"
	ReasonRelay        Reason = "packet_to_relay"
)

// reasons lists every Reason.
var reasons = []Reason{
	ReasonSize, ReasonUnsealed, ReasonUnknownKey, ReasonForged, ReasonReplayed, ReasonLabel, ReasonRate,
	ReasonTotalRate, ReasonType, ReasonForm, ReasonChecksum, ReasonIncarnation, ReasonName, ReasonMeta,
	ReasonVersion, ReasonAddress, ReasonSource, ReasonTarget, ReasonFull, ReasonStreams, ReasonStreamForm,
	ReasonStreamLimits, ReasonStreamSlow, ReasonMessage, ReasonConflict, ReasonMessageQueue, ReasonCopy, ReasonRelay,
}

// Reasons returns the keys that a snapshot of Counters can have.
func Reasons() []string {
	words := make([]string, len(reasons))
	for i, r := range reasons {
		words[i] = string(r)
	}
	return words
}

func (r Reason) Error() string { return "refused: " + string(r) }

// Counters counts rejections by reason. It is safe for concurrent use.
type Counters struct {
	mu sync.Mutex
	by map[string]uint64
}

func (c *Counters) Add(r Reason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by == nil {
		c.by = make(map[string]uint64)
	}
	c.by[string(r)]++
}

// Snapshot returns a copy of the counts. It is never nil.
func (c *Counters) Snapshot() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	counts := make(map[string]uint64, len(c.by))
	maps.Copy(counts, c.by)
	return counts
}
