package keeper

import (
	"math"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// Applied log entries stay in memory for keepers that are behind, and are dropped a segment at a
// time. This tail of the log usually consists of one complete segment and the current one. A keeper
// that is receiving a copy of all records needs every entry that follows the copy, so the tail
// grows until that keeper has caught up. Otherwise, each copy would be out of date by the time it
// was received.

const (
	maxTailBytes = 32 << 20
	segmentBytes = maxTailBytes / 2
	// minEntryBytes is the minimum size that an entry is counted as.
	minEntryBytes = 2 << 10

	// For a keeper that is receiving a copy, the tail retains minHeldBytes of entries plus as many
	// bytes as the copy has sent, up to maxHeldBytes. If the log grows faster than the copy is
	// sent, the receiver can't catch up anyway.
	minHeldBytes = 2 * maxTailBytes
	maxHeldBytes = min(1<<30, math.MaxInt/8)
	// holdPatience is how long entries are retained for a keeper that has received its copy, but
	// then confirms no further entries.
	holdPatience = time.Minute
)

// tail tracks the applied log entries that are still in memory. Only the run goroutine uses it.
type tail struct {
	segments []uint64         // the last index of each complete segment, the oldest first
	bytes    int              // of the current segment
	holds    map[uint64]*hold // by the Raft ID of the keeper that is receiving a copy
}

// hold keeps log entries in memory for a keeper that is receiving a copy of all records, and will
// need the entries that follow it.
type hold struct {
	sentBytes atomic.Int64 // bytes of the copy sent so far; updated by writeCopy
	index     uint64       // the receiver needs the entries after this one
	advanced  time.Time    // when the copy arrived or index last grew; zero while the copy is on its way
}

// count adds an applied entry.
func (t *tail) count(e *raftpb.Entry) {
	t.bytes += max(len(e.Data), minEntryBytes)
	if t.bytes >= segmentBytes {
		t.segments = append(t.segments, e.GetIndex())
		t.bytes = 0
	}
}

// holdFor starts retaining the log entries that follow the snapshot in m, for m's receiver.
func (t *tail) holdFor(m *raftpb.Message) *hold {
	if t.holds == nil {
		t.holds = map[uint64]*hold{}
	}

	h := &hold{index: m.GetSnapshot().GetMetadata().GetIndex()}
	t.holds[m.GetTo()] = h
	return h
}

// copyEnded records the outcome of sending a copy. If it failed, the hold on the entries is
// released. If it succeeded, the holdPatience period starts.
func (t *tail) copyEnded(id uint64, h *hold, outcome raft.SnapshotStatus) {
	h.advanced = time.Now()
	if outcome == raft.SnapshotFailure && t.holds[id] == h {
		delete(t.holds, id)
	}
}

// bytesAfter returns the size of the complete segments that have entries after an index.
func (t *tail) bytesAfter(index uint64) (n int64) {
	for _, last := range t.segments {
		if last > index {
			n += segmentBytes
		}
	}
	return n
}

// trimTail drops the segments that no keeper needs.
func (r *replica) trimTail() {
	r.reviewHolds()

	droppable := uint64(math.MaxUint64)
	for _, h := range r.tail.holds {
		droppable = min(droppable, h.index)
	}

	for len(r.tail.segments) > 1 && r.tail.segments[0] <= droppable {
		r.Compact(r.tail.segments[0]) // fails only if it is done already
		r.tail.segments = r.tail.segments[1:]
	}
}

// reviewHolds follows the progress of the receivers of copies, and ends the holds that are of no further use.
func (r *replica) reviewHolds() {
	if len(r.tail.holds) == 0 {
		return
	}

	r.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if h := r.tail.holds[id]; h != nil && pr.Match > h.index {
			h.index = pr.Match
			h.advanced = time.Now()
		}
	})

	st := r.current()
	for id, h := range r.tail.holds {
		arrived := !h.advanced.IsZero()
		caughtUp := arrived && h.index >= st.Index
		stalled := arrived && time.Since(h.advanced) > holdPatience
		outrun := r.tail.bytesAfter(h.index) > min(minHeldBytes+h.sentBytes.Load(), maxHeldBytes)

		if outrun {
			r.log().Warn("keeper: a keeper needs a new copy, because jobs change faster than its connection can keep up",
				logs.Quoted("name", st.member(id).Name))
		}
		if caughtUp || stalled || outrun {
			delete(r.tail.holds, id)
		}
	}
}
