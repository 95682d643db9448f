package keeper

import (
	"iter"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/release"
)

const (
	// handOverMargin is how much more space the next leader must have, so that keepers with equal disks do not take turns.
	handOverMargin = 16 << 20
	// abstainTime is how long a keeper without room leaves an election to the others. After that it stands too, because
	// it may be the only one that has all entries.
	abstainTime = 8 * time.Second
)

// lacksRoom reports whether the disk of this host is too full for new jobs, or for a file that the keepers have.
func (r *replica) lacksRoom() bool {
	return r.freeBytes() < minFreeBytes || r.fileWithoutRoom() != ""
}

// noteFailedWrite makes the leader look for a keeper with more space, because n bytes have not fit.
func (r *replica) noteFailedWrite(n int64) {
	t := r.term.Load()
	if t == nil {
		return
	}

	if r.freeBytes() >= max(n, minFreeBytes) {
		t.space.overQuota.Store(true)
	}
	t.space.writeFailed.Store(true)
}

// handOver asks Raft to pass the lead to the keeper with the most space, if this host lacks room. It reports whether it did.
func (t *Term) handOver() bool {
	writeFailed := t.space.writeFailed.Swap(false)
	overQuota := t.space.overQuota.Swap(false)
	if !writeFailed && !t.r.lacksRoom() {
		return false
	}

	v := t.inspectKeepers(t.ctx)
	own := t.r.freeBytes()
	next, free := t.roomiestSuccessor(v)
	isBetter := overQuota || free-handOverMargin >= own || t.r.fileWithoutRoom() != ""
	if next.ID == 0 || !isBetter {
		return false
	}

	t.r.log().Warn("keeper: handing over leadership, because this host is low on disk space",
		logs.Quoted("to", next.Name), "free_bytes", own)
	t.r.post(func() { t.r.node.TransferLeader(next.ID) })
	return true
}

// successors yields the wanted voters that lack nothing, except the leader.
func (v *view) successors(leader uint64) iter.Seq2[member, status] {
	return func(yield func(member, status) bool) {
		for _, id := range v.Conf.Voters {
			m := v.member(id)
			qualifies := id != leader && hasNode(v.Wanted, m.Node) && v.deficiency(m.Host) == ""
			if qualifies && !yield(m, v.statuses[m.Node]) {
				return
			}
		}
	}
}

// roomiestSuccessor returns the successor with the most space, or the zero value. It skips those that cannot read the
// stored jobs, because they would yield the lead again.
func (t *Term) roomiestSuccessor(v *view) (best member, free int64) {
	var need release.Need
	if m := t.master.Load(); m != nil {
		need = (*m).Need()
	}

	for m, s := range v.successors(t.r.ID) {
		if s.FreeBytes > free && t.r.releaseOf(m.Node, s.Release) >= need.Release {
			best = m
			free = s.FreeBytes
		}
	}
	return best, free
}

// abstain returns messages without the requests for votes while this host lacks room, see abstainTime. The host still
// votes for others.
func (r *replica) abstain(messages []raftpb.Message) []raftpb.Message {
	if r.leader.Load() != raft.None || r.ledAt.IsZero() {
		r.ledAt = time.Now()
	}

	asksForVote := func(m raftpb.Message) bool { return m.Type == raftpb.MsgPreVote }
	if !slices.ContainsFunc(messages, asksForVote) || time.Since(r.ledAt) > abstainTime {
		return messages
	}
	if !r.lacksRoom() {
		return messages
	}
	return slices.DeleteFunc(slices.Clone(messages), asksForVote)
}
