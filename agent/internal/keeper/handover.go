package keeper

import (
	"iter"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/tasks/observe/logs"
)

const (
	// handOverMargin is how much more space the next leader must have, so that keepers with equal disks do not take turns.
	handOverMargin = 16 << 20
	// abstainTime is how long a keeper that is short of disk space stays out of an election. After
	// that it stands too, because it may be the only keeper that has all the entries.
	abstainTime = 8 * time.Second
)

// lacksRoom reports whether the disk of this host is too full for new jobs, or for a file that the keepers have.
func (r *replica) lacksRoom() bool {
	return r.freeBytes() < minFreeBytes || r.fileWithoutRoom() != ""
}

// noteFailedWrite records that n bytes didn't fit on the disk, so that the leader looks for a
// successor with more space.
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

// handOver asks Raft to transfer leadership to the keeper with the most free space, if this host is
// short of it. It reports whether it asked.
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

// successors yields the keepers that could take over from leader: the other voters that the user
// wants and that are fully up to date.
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

// roomiestSuccessor returns the possible successor with the most free space, or the zero value if
// there is none.
func (t *Term) roomiestSuccessor(v *view) (best member, free int64) {
	for m, s := range v.successors(t.r.ID) {
		if s.FreeBytes > free {
			best = m
			free = s.FreeBytes
		}
	}
	return best, free
}

// abstain removes this host's vote requests from messages while it is short of disk space, for up
// to abstainTime. The host still votes for others.
func (r *replica) abstain(messages []*raftpb.Message) []*raftpb.Message {
	if r.leader.Load() != raft.None || r.ledAt.IsZero() {
		r.ledAt = time.Now()
	}

	asksForVote := func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgPreVote }
	if !slices.ContainsFunc(messages, asksForVote) || time.Since(r.ledAt) > abstainTime {
		return messages
	}
	if !r.lacksRoom() {
		return messages
	}
	return slices.DeleteFunc(slices.Clone(messages), asksForVote)
}
