package keeper

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/journal"
)

// A keeper that needs entries which the leader no longer has gets a copy of all records. The leader goes on meanwhile,
// so some records are newer than the snapshot says, and the receiver replaces its records in place. Both are safe: an
// entry only sets or removes records, so the replica is right again when it has applied the entries up to the newest
// record. Raft lets no replica lead before that. Only Recover must check it, by state.Whole.
//
// The first frame of a copy is the message with the snapshot. Each further frame is a part: the index that the sender
// had applied when it had read the part, in 8 bytes, and records in the form of an entry. The last part has no records.

const (
	partBytes = 256 << 10
	// partTimeout bounds the wait for a part. The receiver cannot vote meanwhile.
	partTimeout = 5 * time.Second
)

// sendCopy sends a snapshot with its records, and tells Raft the outcome.
func (r *replica) sendCopy(node string, m raftpb.Message) {
	ctx, cancel := r.cfg.WhilePresent(r.ctx, node)
	defer cancel()
	body, w := io.Pipe()
	defer body.Close()
	r.wg.Go(func() { w.CloseWithError(r.writeCopy(w, &m)) })
	outcome := raft.SnapshotFinish
	if err := r.call(ctx, r.proof(), node, "copy", body, nil); err != nil {
		r.logf("DEBUG", "a copy was not sent: node=%s err=%q", node, err)
		outcome = raft.SnapshotFailure
	}
	r.post(func() { r.node.ReportSnapshot(m.To, outcome) })
}

func (r *replica) writeCopy(w io.Writer, m *raftpb.Message) error {
	r.awaitApplied()
	_, err := w.Write(appendMessage(nil, m))
	part := []byte{format}
	flush := func() error {
		_, err := w.Write(appendFrame(nil, append(binary.BigEndian.AppendUint64(nil, r.current().Index), part...)))
		part = part[:1]
		return err
	}
	for kind := journal.Kind(1); kind < kindState && err == nil; kind++ {
		err = r.journal.Scan(kind, tasks.ID{}, func(id tasks.ID, value []byte) error {
			if part = appendRecord(part, journal.Record{Kind: kind, ID: id, Value: append([]byte{}, value...)}); len(part) < partBytes {
				return nil
			}
			return flush()
		})
		if value, none := r.journal.Get(kind, tasks.ID{}); none == nil { // Scan begins after this ID
			part = appendRecord(part, journal.Record{Kind: kind, Value: append([]byte{}, value...)})
		}
	}
	if err == nil && len(part) > 1 {
		err = flush()
	}
	if err != nil {
		return err
	}
	return flush()
}

func (r *replica) serveCopy(w http.ResponseWriter, req *http.Request) error {
	node, body, rc := r.cfg.Sender(req), bufio.NewReader(req.Body), http.NewResponseController(w)
	m, err := readMessage(body)
	if err != nil || m.Snapshot == nil || m.To != r.ID {
		return errors.Join(err, errors.New("want a snapshot for this keeper"))
	}
	return r.do(func() error {
		s := r.node.BasicStatus()
		if m.Term < s.Term {
			return errors.New("the sender no longer leads")
		}
		if m.Snapshot.Metadata.Index > s.Commit { // otherwise Raft ignores the snapshot
			err := r.readCopy(func() ([]byte, error) {
				rc.SetReadDeadline(time.Now().Add(partTimeout))
				return readFrame(body)
			})
			if err != nil {
				return err
			}
		}
		r.step(node, m)
		return nil
	})
}

// readCopy replaces the records by those of a copy.
func (r *replica) readCopy(next func() ([]byte, error)) error {
	type key struct {
		kind journal.Kind
		id   tasks.ID
	}
	r.awaitApplied()
	stale := map[key]bool{}
	for kind := journal.Kind(1); kind < kindState; kind++ {
		stale[key{kind: kind}] = true
		if err := r.journal.IDs(kind, tasks.ID{}, func(id tasks.ID) error { stale[key{kind, id}] = true; return nil }); err != nil {
			return err
		}
	}
	st := r.current()
	for {
		part, err := next()
		if err != nil || len(part) < 8 {
			return errors.Join(err, errors.New("the copy is cut off"))
		}
		rs, err := decodeRecords(part[8:])
		if err != nil {
			return err
		}
		st.Whole = max(st.Whole, binary.BigEndian.Uint64(part))
		last := len(rs) == 0
		for _, record := range rs {
			delete(stale, key{record.Kind, record.ID})
		}
		if last {
			for k := range stale {
				rs = append(rs, journal.Record{Kind: k.kind, ID: k.id})
			}
		}
		for len(rs) > maxRecordsAtOnce {
			if err := r.setState(st, rs[:maxRecordsAtOnce:maxRecordsAtOnce]...); err != nil {
				return err
			}
			rs = rs[maxRecordsAtOnce:]
		}
		if err := r.setState(st, rs...); err != nil || last {
			return err
		}
	}
}

// maxRecordsAtOnce keeps a write within the limit of the journal.
const maxRecordsAtOnce = 100_000
