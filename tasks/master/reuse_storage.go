package master

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// This file stores and reads the results of Options.Reuse. The retention has them as delivered results.

// keptResult is such a result after it was read and checked.
type keptResult struct {
	*tasks.Result
	rec *record.Reusable
}

// keepForReuse stores the success of t, or says in it why not.
func (t *task) keepForReuse(r *tasks.Result) {
	if t.reuse() == nil || r.State != tasks.StateDone || r.Reused {
		return
	}

	key := t.wholeReuseKey()
	segments, isWhole := t.storedOutput(r)
	saved := t.run.m.checkpoints.byTask[t.ID]

	cause := r.Cause.OrZero()
	switch {
	case cause.NotReusable != "":
	case t.worker() == nil || t.worker().Release() < release.Reuse.Since:
		cause.NotReusable = r.Worker + " is too old for -reuse"
	case !isWhole || !wording.IsWhole(cause) || r.Fault != 0:
		cause.NotReusable = "a part of it is missing, such as output for which the agent had no room"
	case saved != nil && saved.Key != key.String():
		cause.NotReusable = "it has continued from the checkpoint of another task"
	case key.IsZero() || t.run.takesTempLocked() && key != t.reuse().key:
		cause.NotReusable = "its temporary inputs may have changed"
	case !t.run.m.storeReusableLocked(key, r, segments):
		cause.NotReusable = "it does not fit into -retain-bytes"
	default:
		return
	}
	r.Cause = &cause
}

// storedOutput returns the transcript of t if its result needs one, and reports whether no output is missing.
func (t *task) storedOutput(r *tasks.Result) (segments []record.File, isWhole bool) {
	if r.StdoutCut+r.StderrCut == 0 {
		return nil, true
	}
	if !t.hasWholeTranscript() {
		return nil, false
	}

	x := t.transcriptOf(t.output)
	for _, c := range x.Stored {
		segments = append(segments, record.File{Blob: c.Blob, Size: c.Size})
	}
	return segments, len(x.Unstored()) == 0
}

func (m *Master) storeReusableLocked(key tasks.ID, r *tasks.Result, segments []record.File) (fits bool) {
	end := record.EncodeEnd(r, 0)
	rec := &record.Reusable{Run: r.Run, Segments: segments, Worker: r.Worker, WorkerID: r.WorkerID, Clock: m.clockTime()}
	rec.Bytes = int64(recordBlocks(len(end))+1) * blockBytes
	eachFile(r.Outputs, func(c *tasks.Content) { rec.Files = append(rec.Files, record.File{Blob: c.Blob, Size: c.Size}) })

	if !m.retention.MakeRoomForReusable(key, rec) {
		return false
	}
	m.retention.AddReusable(key, rec)

	// A full disk may reject the records. The next lookup then removes the rest.
	m.unwrittenEnds.Store(rec, end)
	m.cfg.Journal.Try(func(error) { m.unwrittenEnds.Delete(rec) },
		journal.Record{Kind: record.KindReusable, ID: key, Value: record.Encode(rec)},
		journal.Record{Kind: record.KindReusedEnd, ID: key, Value: end})
	return true
}

// reusableRead is the last read of a search, which takes several steps.
type reusableRead struct {
	keptResult
	err error
}

// findReusableLocked returns the result of a key, or nil, or a pause that reads it. It removes a damaged one.
func (m *Master) findReusableLocked(key tasks.ID, last *reusableRead) (*keptResult, *pause) {
	switch rec := m.retention.Reusable(key); {
	case rec == nil || m.closed:
		return nil, nil
	case rec != last.rec:
		last.rec = rec
		return nil, &pause{wait: func(context.Context) error {
			last.Result, last.err = m.readReusable(key, rec)
			return nil
		}}
	case last.err != nil:
		m.cfg.log().Warn("tasks: a result cannot be reused", logs.Quoted("cause", last.err))
		m.retention.RemoveReusable(key)
		return nil, nil
	}
	return &last.keptResult, nil
}

func (m *Master) readReusable(key tasks.ID, rec *record.Reusable) (r *tasks.Result, err error) {
	for _, f := range rec.Blobs() {
		intact, err := m.openBlob(f.Content())
		if err != nil {
			return nil, err
		}
		intact.Close()
	}

	end, isUnwritten := m.unwrittenEnds.Load(rec)
	if !isUnwritten {
		if end, err = m.cfg.Journal.Get(record.KindReusedEnd, key); err != nil {
			return nil, err
		}
	}

	r, _, err = record.DecodeEnd(key, end.([]byte))
	return r, err
}

// HasReusable reports whether a submission with Options.Reuse would get an earlier result. Its task may have placeholders.
// With promise, that result stays for it. The answer is false for a task that takes files of other jobs.
func (m *Master) HasReusable(ctx context.Context, s tasks.Submission, promise bool) (bool, error) {
	if err := m.setReuseKey(ctx, &s, nil); err != nil {
		return false, err
	}

	key := reuse.KeyOf(&s.Task)
	var last reusableRead
	var kept *keptResult

	err := m.stepwise(ctx, func() (read *pause, _ error) {
		if kept, read = m.findReusableLocked(key, &last); kept != nil && promise {
			m.retention.Promise(key)
		}
		return read, nil
	})
	return kept != nil, err
}

// readReusables restores the results, the oldest first, and the secret of their keys.
func (rs *restore) readReusables() {
	m := rs.m
	if secret, err := record.Read[[]byte](rs.Reader, record.KindReusedEnd, tasks.ID{}); err == nil {
		m.reuseKeys.secret = *secret
	}

	isGone := func(f record.File) bool { return m.cfg.Contents.Gone(*f.Content()) }
	found := map[tasks.ID]*record.Reusable{}

	for key, value := range rs.Records(record.KindReusable, tasks.ID{}) {
		rec := &record.Reusable{}
		if err := record.Decode(value, rec); err != nil || slices.ContainsFunc(rec.Blobs(), isGone) {
			m.write(record.ReusableRemoval(key)...)
		} else {
			found[key] = rec
		}
	}

	byAge := func(a, b tasks.ID) int { return cmp.Compare(found[a].Clock, found[b].Clock) }
	for _, key := range slices.SortedFunc(maps.Keys(found), byAge) {
		m.retention.AddReusable(key, found[key])
	}
}
