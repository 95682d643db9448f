package keeper

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/tasks/observe/logs"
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
	next, free := v.roomiestVoter(t.r.ID)
	isBetter := overQuota || free-handOverMargin >= own || t.r.fileWithoutRoom() != ""
	if next.ID == 0 || !isBetter {
		return false
	}

	t.r.log().Warn("keeper: this keeper hands the lead over, because its disk lacks room",
		logs.Quoted("to", next.Name), "free_bytes", own)
	t.r.post(func() { t.r.node.TransferLeader(next.ID) })
	return true
}

// roomiestVoter returns the wanted voter with the most space among those that lack nothing, or the zero value.
func (v *view) roomiestVoter(except uint64) (best member, free int64) {
	for _, id := range v.Conf.Voters {
		m := v.member(id)
		qualifies := id != except && hasNode(v.Wanted, m.Node) && v.deficiency(m.Host) == ""
		if s := v.statuses[m.Node]; qualifies && s.FreeBytes > free {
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
