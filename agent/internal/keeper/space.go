package keeper

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/journal"
)

// removalDelay is how long the other keepers may keep a file that the master has dropped.
const removalDelay = spareTime + (sweepRounds+4)*reconcileInterval

// termSpace is what the leader knows about the keepers' disk space.
type termSpace struct {
	view        atomic.Pointer[view] // from the latest inspection; nil before the first
	maxRetained atomic.Int64         // the lowest limit that a keeper has reported, or 0
	writeFailed atomic.Bool          // a file didn't fit on this host's disk; read by handOver
	overQuota   atomic.Bool          // that write has failed although the disk reports enough space
}

// freeBytes returns the space that is free on the disk of this host, or that its caches can free.
func (k *Keeper) freeBytes() int64 {
	free := k.cfg.FreeBytes(filepath.Dir(k.cfg.Dir))
	return free + min(k.cfg.Caches.UnusedBytes(), math.MaxInt64-free)
}

// keepRoomForLog evicts unused cache entries in advance, because a write to the Raft log doesn't
// make the caches free space.
func (k *Keeper) keepRoomForLog() {
	if k.cfg.Caches.SpareBytes()+k.cfg.Caches.ProtectedBytes() == 0 {
		return
	}
	if missing := minFreeBytes - k.cfg.FreeBytes(filepath.Dir(k.cfg.Dir)); missing > 0 {
		k.cfg.Caches.MakeRoom(missing)
	}
}

// noteSpace records the space that the keepers have reported.
func (t *Term) noteSpace(v *view) {
	t.space.view.Store(v)
	for _, m := range v.Members {
		limit := v.statuses[m.Node].MaxRecordBytes
		if limit > 0 && limit < t.MaxRetainedBytes() {
			t.space.maxRetained.Store(limit)
		}
	}
}

// MaxRetainedBytes returns the lowest value of journal.MaxRetainedBytes that any keeper has
// reported.
func (t *Term) MaxRetainedBytes() int64 {
	return cmp.Or(t.space.maxRetained.Load(), journal.MaxRetainedBytes())
}

// freeOfVoters returns the free bytes of each voter in ascending order, using own for this host.
// The result is never empty.
func (t *Term) freeOfVoters(own int64) (free []int64) {
	v := t.space.view.Load()
	if v == nil || len(v.Conf.Voters) == 0 {
		return []int64{math.MaxInt64}
	}

	for _, id := range v.Conf.Voters {
		switch s := v.statuses[v.member(id).Node]; {
		case id == t.r.ID:
			free = append(free, own)
		case s.err != nil:
			free = append(free, math.MaxInt64)
		default:
			free = append(free, s.FreeBytes)
		}
	}

	slices.Sort(free)
	return free
}

// LeastFreeBytes returns the smallest free space that another keeper has reported, minus the
// reserve that it needs to accept jobs.
func (t *Term) LeastFreeBytes() int64 { return t.freeOfVoters(math.MaxInt64)[0] - minFreeBytes }

// FreeBytesOfMajority returns the free space available on a majority of the keepers that includes
// this host, minus the reserve needed to accept jobs.
func (t *Term) FreeBytesOfMajority() int64 {
	own := t.r.freeBytes()
	free := t.freeOfVoters(own)
	return min(own, free[(len(free)-1)/2]) - minFreeBytes
}

// Shortage reports how much space a majority of the keepers lacks, like journal.Journal.Shortage. A
// keeper that doesn't respond is assumed to have space, so that one host's full disk never causes
// the removal of jobs that three hosts keep.
func (t *Term) Shortage(rs []journal.Record, fileBytes int64) journal.Shortage {
	free := t.freeOfVoters(t.r.freeBytes())
	ofMajority := free[(len(free)-1)/2]

	// Ignore the size of the records, as Try does (see checkSpace).
	missing := fileBytes + minFreeBytes - ofMajority
	if missing <= 0 {
		return journal.Shortage{Exempt: true}
	}

	s := journal.Shortage{Bytes: missing, Reserved: min(missing, minFreeBytes-logReserveBytes), MinValueBytes: 2 * maxEntryBytes}
	if len(free) > 1 {
		s.Delay = removalDelay
	}
	return s
}

// checkBacklog returns an error if the run goroutine is far behind, as when it is waiting for a
// full disk. A handler that waited for it would keep its connection open, while the sender gives up
// and opens another.
func (r *replica) checkBacklog() error {
	if len(r.work) < cap(r.work)/2 {
		return nil
	}
	return &api.Error{
		Code:    api.CodeCannotKeep,
		Message: fmt.Sprintf("it is waiting for its disk, which has %d bytes free", r.freeBytes()),
		Status:  http.StatusServiceUnavailable,
	}
}
