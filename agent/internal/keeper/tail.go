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

// Applied entries stay in memory for keepers that are behind. They are dropped in segments. Usually the tail has one
// complete segment and the current one. A keeper that gets a copy needs all entries that follow it, so the tail grows
// until that keeper has caught up. Otherwise each copy would be too old on arrival.

const (
	maxTailBytes = 32 << 20
	segmentBytes = maxTailBytes / 2
	// minEntryBytes is the least that an entry counts.
	minEntryBytes = 2 << 10

	// A copy holds minHeldBytes of entries, and as many more as it has sent, up to maxHeldBytes. If entries grow faster than
	// the copy travels, its receiver cannot catch up anyway.
	minHeldBytes = 2 * maxTailBytes
	maxHeldBytes = min(1<<30, math.MaxInt/8)
	// holdPatience is how long entries are held for a keeper that has its copy and confirms no further entry.
	holdPatience = time.Minute
)

// tail describes the applied entries in memory. Only the goroutine run uses it.
type tail struct {
	segments []uint64         // the last index of each complete segment, the oldest first
	bytes    int              // of the current segment
	holds    map[uint64]*hold // by the ID of the receiver of a copy
}

// hold keeps the entries that follow a copy.
type hold struct {
	sentBytes atomic.Int64 // of the copy; its sender adds to it
	index     uint64       // the receiver needs the entries after this one
	advanced  time.Time    // when the copy arrived or index last grew; zero while the copy is on its way
}

// count adds an applied entry.
func (t *tail) count(e *raftpb.Entry) {
	t.bytes += max(len(e.Data), minEntryBytes)
	if t.bytes >= segmentBytes {
		t.segments = append(t.segments, e.Index)
		t.bytes = 0
	}
}

// holdFor keeps the entries that follow the snapshot of a message.
func (t *tail) holdFor(m *raftpb.Message) *hold {
	if t.holds == nil {
		t.holds = map[uint64]*hold{}
	}

	h := &hold{index: m.Snapshot.Metadata.Index}
	t.holds[m.To] = h
	return h
}

// copyEnded releases the entries after a copy that has failed. After one that has arrived, holdPatience begins.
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
