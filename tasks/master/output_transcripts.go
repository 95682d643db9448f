package master

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A task's result contains only the head and tail of its output. If that leaves anything out, a
// durable task also keeps a complete transcript in blobs. Transcripts may only use a share of the
// disk and of the retention limit. Unlike output files, they never make a task wait for space.

// outputContents is a Contents that can store transcripts.
type outputContents interface {
	// Keep stores the bytes as a blob, and holds it. The caller may then overwrite the bytes.
	Keep(context.Context, []byte) (tasks.Content, error)
	FreeBytes() int64
}

// transcript is an output.Transcript with the state of its storage. Master.mu guards it.
type transcript struct {
	output.Transcript
	task, run tasks.ID
	isUnread  bool // no client has read it yet

	isKept  bool // its task has ended, and this is the final attempt's output
	writing bool // a goroutine is storing its segments
	written bell // rings when that goroutine ends
}

// transcripts indexes the transcripts that use disk space, or are about to. Master.mu guards it.
type transcripts struct {
	all   map[*transcript]bool
	kept  map[tasks.ID]map[tasks.ID]*transcript // by run and task
	bytes int64
}

func newTranscripts() transcripts {
	return transcripts{all: map[*transcript]bool{}, kept: map[tasks.ID]map[tasks.ID]*transcript{}}
}

func (ts *transcripts) keep(x *transcript) {
	if ts.kept[x.run] == nil {
		ts.kept[x.run] = map[tasks.ID]*transcript{}
	}

	x.isKept = true
	ts.kept[x.run][x.task] = x
	ts.all[x] = true
}

// transcribes reports whether the attempts of r get transcripts.
func (r *Run) transcribes() bool {
	_, canStore := r.m.cfg.Contents.(outputContents)
	return r.durable && canStore
}

// beginTranscript creates the transcript of a, if its run keeps them. It is called at the attempt's
// first output.
func (a *attempt) beginTranscript() {
	if r := a.t.run; r.transcribes() {
		x := &transcript{task: a.t.ID, run: r.id}
		a.allocExtra().transcript = x
		a.output.Transcript = &x.Transcript
	}
}

func (a *attempt) transcript() *transcript {
	if a.extra == nil {
		return nil
	}
	return a.extra.transcript
}

// needsTranscript reports whether a has a transcript, and more output than fits in its result.
func (a *attempt) needsTranscript() bool { return a.transcript() != nil && a.output.IsAbridged() }

// outrunsDisk reports whether the worker of a must wait until more of the transcript is stored.
func (a *attempt) outrunsDisk() bool {
	return a.transcript() != nil && len(a.transcript().Unstored()) > 1
}

// storeSegments starts to store the full segments of a, if it has any.
func (a *attempt) storeSegments() {
	m, x := a.t.run.m, a.transcript()
	if x == nil || x.writing || len(x.Unstored()) == 0 || m.closed {
		return
	}

	x.writing = true
	m.transcripts.all[x] = true
	m.wg.Go(func() { a.writeTranscript(x) })
}

// segmentBuffers are the buffers for compressed segments.
var segmentBuffers = sync.Pool{New: func() any { return new([]byte) }}

// writeTranscript is the goroutine that stores segments.
func (a *attempt) writeTranscript(x *transcript) {
	m := a.t.run.m
	m.mu.Lock()
	defer m.mu.Unlock()

	for len(x.Unstored()) > 0 {
		frames := x.Unstored()[0]
		compress := a.t.run.compressorLocked()

		m.mu.Unlock()
		buffer := segmentBuffers.Get().(*[]byte)
		*buffer = compress(*buffer, frames)
		c, err := m.storeSegment(x, *buffer)
		segmentBuffers.Put(buffer)
		m.mu.Lock()

		m.addSegmentLocked(x, c, err)
		if a.isOpen() {
			a.updateWindow()
		}
	}

	x.writing = false
	x.written.ring()
	m.saveTranscriptLocked(x)
}

// compressorLocked chooses the compression for the transcripts of r. Output that a client prints at
// once is seldom read again, so it gets fast compression, unless it may be reused, the journal is
// replicated or space is tight. All other output gets strong compression.
func (r *Run) compressorLocked() func(buffer, frames []byte) []byte {
	_, isReplicated := r.m.cfg.Journal.(replicatedJournal)
	isRoomTight := r.m.transcripts.bytes > r.m.retention.Limits().Bytes/8

	if r.isDetachedLocked() || r.Options.Reuse || isReplicated || isRoomTight {
		return output.Compress
	}
	return output.CompressQuickly
}

var errNoRoomForOutput = errors.New("stored output has reached its disk or retention limit")

// storeSegment stores a compressed segment of x.
func (m *Master) storeSegment(x *transcript, segment []byte) (tasks.Content, error) {
	store := m.cfg.Contents.(outputContents)
	free := store.FreeBytes()
	if j, isReplicated := m.cfg.Journal.(replicatedJournal); isReplicated {
		free = min(free, j.FreeBytesOfMajority())
	}

	m.mu.Lock()
	fits := m.makeRoomForOutputLocked(x, int64(len(segment)), free)
	m.mu.Unlock()

	if !fits {
		return tasks.Content{}, errNoRoomForOutput
	}
	return store.Keep(m.ctx, segment)
}

// makeRoomForOutputLocked reports whether x may grow by n bytes, given free bytes of disk space. It
// removes other stored output if necessary and allowed.
func (m *Master) makeRoomForOutputLocked(x *transcript, n, free int64) bool {
	kept := m.retention
	missing, mayDisplace := kept.Limits().OutputShortage(kept.Usage(), x.Bytes(), n, free)
	if missing <= 0 || !mayDisplace {
		return missing <= 0
	}

	why := tasks.RemovedForBytes
	if byLimit, _ := kept.Limits().OutputShortage(kept.Usage(), x.Bytes(), n, math.MaxInt64); byLimit <= 0 {
		why = tasks.RemovedForDisk
	}

	missing -= m.dropTranscriptsLocked(missing, why, func(other *transcript) bool { return other.IsCut && other != x })
	missing -= kept.RemoveBulk(rules.Stock{rules.ReadOutput: missing}, why).Sum()
	missing -= m.dropTranscriptsLocked(missing, why, func(other *transcript) bool { return kept.IsOverdue(other.run) })
	return missing <= 0
}

func (m *Master) addSegmentLocked(x *transcript, c tasks.Content, err error) {
	switch {
	case err != nil:
		x.Cut()
		if !m.closed {
			m.cfg.log().Warn("tasks: the middle of an output is not stored", "task", x.task, logs.Quoted("cause", err))
		}
	case x.IsCut: // it was cut while the segment was being stored
		m.cfg.Contents.Discard(&c)
	default:
		x.SetStored(c)
		m.transcripts.bytes += c.Size
	}
}

// awaitTranscript waits until the transcript of the finished attempt a is stored. The worker must
// keep the output until then.
func (a *attempt) awaitTranscript(ctx context.Context) {
	m := a.t.run.m
	var unsynced []*tasks.Content

	m.stepwise(ctx, func() (*pause, error) { // after an error, the rest is stored once the task has ended
		x := a.transcript()
		if !a.needsTranscript() {
			return nil, nil
		}

		x.EndSegment()
		a.storeSegments()
		if x.writing {
			return m.pauseLocked(&x.written, forever), nil
		}

		if a.t.run.isDetachedLocked() {
			for _, c := range x.Stored {
				unsynced = append(unsynced, &c)
			}
		}
		return nil, nil
	})

	if err := m.syncAll(unsynced); err != nil && m.ctx.Err() == nil {
		m.cfg.log().Warn("tasks: the middle of an output may not survive a crash", "task", a.t.ID, logs.Quoted("cause", err))
	}
}

// keepTranscript keeps the transcript of the final attempt of t, if the result needs it. It is
// called when t ends, before the result is recorded.
func (t *task) keepTranscript() {
	a := t.shownAttempt()
	if a == nil || !a.needsTranscript() || !t.run.ledger.wantsExtras() {
		return
	}

	x := a.transcript()
	x.isUnread = t.run.isDetachedLocked()
	t.run.m.transcripts.keep(x)
	x.EndSegment()
	a.storeSegments()
	t.run.m.saveTranscriptLocked(x)
}

// adoptTranscript gives t, which is about to end, the transcript of another task. The caller must
// already hold its segments.
func (t *task) adoptTranscript(held []record.File) {
	if len(held) == 0 {
		return
	}

	m := t.run.m
	var segments []tasks.Content
	for _, f := range held {
		segments = append(segments, *f.Content())
		m.transcripts.bytes += f.Size
	}

	// It counts as unread, because a follower has no other source.
	x := &transcript{Transcript: *output.StoredTranscript(segments, false, false), task: t.ID, run: t.run.id, isUnread: true}
	m.transcripts.keep(x)
	m.saveTranscriptLocked(x)
}

// saveTranscriptLocked writes the record of x, if x is kept and stored.
func (m *Master) saveTranscriptLocked(x *transcript) {
	if !x.isKept || x.writing || m.closed {
		return
	}

	m.noteIfDeliveredLocked(x)

	rec := record.Transcript{Run: x.run, IsCut: x.IsCut, HasGaps: x.HasGaps, Detached: x.isUnread}
	for _, c := range x.Stored {
		rec.Segments = append(rec.Segments, record.File{Blob: c.Blob, Size: c.Size})
	}

	// A full disk may reject the record, so that it never delays a result.
	m.cfg.Journal.Try(func(error) {}, journal.Record{Kind: record.KindTranscript, ID: x.task, Value: record.Encode(&rec)})
}

func (m *Master) noteIfDeliveredLocked(x *transcript) {
	if x.isUnread { // its job may have been detached since
		m.retention.ForgetOutput(x.task)
	} else {
		m.retention.OutputDelivered(x.run, x.task, x.Bytes())
	}
}

// outputWasRead marks the transcript of the ended task t as read. It is called when a follower has
// received all its stored output.
func (t *task) outputWasRead() {
	if x := t.run.m.transcripts.kept[t.run.id][t.ID]; x != nil && x.isUnread {
		x.isUnread = false
		t.run.m.saveTranscriptLocked(x)
	}
}

// dropTranscriptsLocked removes transcripts for which mayGo is true, largest first, until it has
// freed n bytes. It returns the number of bytes freed.
func (m *Master) dropTranscriptsLocked(n int64, why tasks.RemovalReason, mayGo func(*transcript) bool) (freed int64) {
	sizes := map[*transcript]int64{}
	for x := range m.transcripts.all {
		if len(x.Stored) > 0 && mayGo(x) {
			sizes[x] = x.Bytes()
		}
	}

	for _, x := range slices.SortedFunc(maps.Keys(sizes), func(a, b *transcript) int { return cmp.Compare(sizes[b], sizes[a]) }) {
		if freed >= n {
			break
		}
		freed += sizes[x]
		m.dropTranscriptLocked(x)
		m.retention.NoteRemoval(x.run, why)
	}
	return freed
}

// dropTranscriptLocked removes x. Its task keeps the head and tail of the output.
func (m *Master) dropTranscriptLocked(x *transcript) {
	ts := &m.transcripts
	ts.bytes -= x.Bytes()
	delete(ts.all, x)

	for _, c := range x.Stored {
		m.cfg.Contents.Discard(&c)
	}
	x.Clear()

	if x.isKept {
		x.isKept = false
		m.retention.ForgetOutput(x.task)
		delete(ts.kept[x.run], x.task)
		m.write(journal.Record{Kind: record.KindTranscript, ID: x.task})
	}
}

// dropTranscriptsOfLocked removes all transcripts of a run that is being removed.
func (m *Master) dropTranscriptsOfLocked(run tasks.ID) {
	for _, x := range m.transcripts.kept[run] {
		m.dropTranscriptLocked(x)
	}
	delete(m.transcripts.kept, run)
}

// readTranscripts restores the transcripts. It removes those whose task has no result, which a
// crash may have left behind.
func (rs *restore) readTranscripts() {
	m := rs.m
	for id, value := range rs.Records(record.KindTranscript, tasks.ID{}) {
		var rec record.Transcript
		if err := record.Decode(value, &rec); err != nil {
			rs.keepUnread(value)
			continue
		}

		var segments []tasks.Content
		for _, f := range rec.Segments {
			segments = append(segments, *f.Content())
			m.cfg.Contents.Hold(f.Content())
			m.transcripts.bytes += f.Size
		}

		stored := output.StoredTranscript(segments, rec.IsCut, rec.HasGaps)
		x := &transcript{Transcript: *stored, task: id, run: rec.Run, isUnread: rec.Detached}
		m.transcripts.keep(x)
		m.noteIfDeliveredLocked(x)
	}

	for x := range m.transcripts.all {
		ended, err := record.Ended(m.cfg.Journal, record.Span{First: x.task, Len: 1})
		if err == nil && !ended[x.task] {
			m.dropTranscriptLocked(x)
		}
	}
}
