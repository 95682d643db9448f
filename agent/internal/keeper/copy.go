package keeper

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A keeper that needs entries which the leader no longer has gets a copy of all records. The leader
// keeps working meanwhile, so some records are newer than the snapshot's index, and the receiver
// overwrites its records in place. Both are safe because an entry only sets or removes records: the
// replica is consistent again once it has applied the entries up to the newest record. Raft doesn't
// let a replica lead before then. Recovery and backups have to check for it, using state.Whole.
//
// The first frame of a copy is the Raft message with the snapshot. Each further frame is a part: an
// entry that contains records, and the index that the sender had applied after reading them. The
// last part has no records.

const partBytes = 256 << 10

// sendCopy sends a snapshot with its records, and tells Raft the outcome.
func (r *replica) sendCopy(node string, m *raftpb.Message, h *hold) {
	body, w := io.Pipe()
	defer body.Close()
	r.wg.Go(func() { w.CloseWithError(r.writeCopy(w, m, h)) })

	outcome := raft.SnapshotFinish
	if err := r.call(r.ctx, http.MethodPost, node, "copy", body, nil); err != nil {
		r.log().Debug("keeper: a copy was not sent", "node", node, "err", err)
		outcome = raft.SnapshotFailure
	}

	r.post(func() {
		r.tail.copyEnded(m.GetTo(), h, outcome)
		r.node.ReportSnapshot(m.GetTo(), outcome)
	})
}

func (r *replica) writeCopy(w io.Writer, m *raftpb.Message, h *hold) error {
	r.awaitApplied()
	part := []byte{format}
	flush := func() error {
		defer func() { part = part[:1] }()
		h.sentBytes.Add(int64(len(part)))
		return writeFrame(w, &raftpb.Entry{Index: new(r.current().Index), Data: part})
	}

	if err := writeFrame(w, m); err != nil {
		return err
	}

	err := eachRecord(r.journal, func(record journal.Record) (err error) {
		if len(part) >= partBytes {
			err = flush()
		}
		part = appendRecord(part, record)
		return err
	})
	if err == nil && len(part) > 1 {
		err = flush()
	}
	if err != nil {
		return err
	}
	return flush()
}

// eachRecord calls f with all replicated records.
func eachRecord(j journal.Reader, f func(journal.Record) error) (err error) {
	for kind := journal.Kind(1); kind < kindState && err == nil; kind++ {
		each := func(id tasks.ID, value []byte) error {
			return f(journal.Record{Kind: kind, ID: id, Value: append([]byte{}, value...)})
		}

		var value []byte
		if value, err = j.Get(kind, tasks.ID{}); err == nil { // Scan would skip the zero ID
			err = each(tasks.ID{}, value)
		}
		if err == nil || errors.Is(err, journal.ErrNone) {
			err = j.Scan(kind, tasks.ID{}, each)
		}
	}
	return err
}

// acceptCopy reads the records that follow a snapshot, and then hands the snapshot to Raft.
func (r *replica) acceptCopy(node string, m *raftpb.Message, frames *bufio.Reader) error {
	switch s := r.node.BasicStatus(); {
	case m.Snapshot == nil || m.GetTo() != r.ID:
		return errors.New("expected a snapshot for this keeper")
	case m.GetTerm() < s.GetTerm():
		return errors.New("the sender is no longer the leader")
	case m.GetSnapshot().GetMetadata().GetIndex() > s.GetCommit(): // otherwise Raft ignores the snapshot
		if err := r.readCopy(frames); err != nil {
			return err
		}
	}

	r.step(node, m)
	return nil
}

// readCopy replaces the replica's records with the copy that it reads from frames.
func (r *replica) readCopy(frames *bufio.Reader) error {
	type key struct {
		kind journal.Kind
		id   tasks.ID
	}

	r.awaitApplied()
	stale := map[key]bool{}
	err := eachRecord(r.journal, func(record journal.Record) error {
		stale[key{record.Kind, record.ID}] = true
		return nil
	})
	if err != nil {
		return err
	}

	st := r.current()
	for last := false; !last; {
		part := &raftpb.Entry{}
		if err := readFrame(frames, part); err != nil {
			return fmt.Errorf("the copy is cut off: %w", err)
		}

		rs, err := decodeRecords(part.Data)
		if err != nil {
			r.halt(err) // halt, as for a log entry that can't be decoded
			return err
		}

		st.Whole = max(st.Whole, part.GetIndex())
		for _, record := range rs {
			delete(stale, key{record.Kind, record.ID})
		}

		// The last part removes the records that the copy did not have.
		last = len(rs) == 0
		if last {
			for k := range stale {
				rs = append(rs, journal.Record{Kind: k.kind, ID: k.id})
			}
		}

		for some := range slices.Chunk(rs, maxRecordsAtOnce) {
			if err := <-r.setState(st, some...); err != nil {
				return err
			}
		}
		r.files.apply(rs)
	}
	return nil
}

// maxRecordsAtOnce keeps a write within the limit of the journal.
const maxRecordsAtOnce = 100_000
