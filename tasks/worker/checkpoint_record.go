package worker

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// While the master is away, the newest copy of a checkpoint has a record in the journal. So it survives a restart of the
// worker, which then reports it before the end of its attempt.

// kindCheckpoint is the kind of these records. Each is outcomeVersion, and msgpack of a checkpointRecord.
const kindCheckpoint journal.Kind = 17

// checkpointRecord is a copy that its master has not answered. Fields may be added to it.
type checkpointRecord struct {
	Task     tasks.ID
	N        uint32
	Master   string // node id
	Detached bool   // see wire.Terms
	Copy     tasks.CheckpointCopy
	Parts    []tasks.Content `codec:",omitempty"` // those of its results that the worker has
}

// checkpointRecordID returns the journal's id for the copy of an attempt.
func checkpointRecordID(k wire.Key) tasks.ID {
	id := k.Task
	binary.BigEndian.PutUint32(id[:], binary.BigEndian.Uint32(id[:])^k.N)
	return id
}

// needsRecordLocked reports whether the newest copy waits for a master that is away, and has no record.
func (c *checkpoints) needsRecordLocked() bool {
	if !c.waitsLocked() || c.a.link != nil || c.recorded == c.latest {
		return false
	}

	cfg := &c.a.w.cfg
	return c.a.durable && cfg.Journal != nil && cfg.Sync != nil
}

// record writes the newest copy to the disk, and then its record, if it needs one. After an error, the copy only
// waits as long as this agent runs.
func (c *checkpoints) record() {
	a, w := c.a, c.a.w
	w.mu.Lock()
	defer w.mu.Unlock()

	if !c.needsRecordLocked() {
		return
	}
	newest := c.waiting[len(c.waiting)-1]

	parts := slices.DeleteFunc(slices.Clone(newest.Results.Parts()), func(part tasks.Content) bool { return !hasBlob(c.parts.held, part) })

	w.mu.Unlock()
	err := w.cfg.Sync(&newest.Content)
	for _, part := range parts {
		err = errors.Join(err, w.cfg.Sync(&part))
	}
	w.mu.Lock()

	if !c.needsRecordLocked() || c.latest != newest.Blob {
		return
	}
	if err != nil {
		c.logUnrecorded(err)
		return
	}

	packed, _ := tasks.Pack(&checkpointRecord{a.key.Task, a.key.N, a.master, a.isDetached(), newest, parts}) // plain fields cannot fail
	value := append([]byte{outcomeVersion}, packed...)
	w.cfg.Journal.Try(c.logUnrecorded, journal.Record{Kind: kindCheckpoint, ID: checkpointRecordID(a.key), Value: value})
	c.recorded = newest.Blob
}

// logUnrecorded logs why a copy or its record is not on the disk. err may be nil.
func (c *checkpoints) logUnrecorded(err error) {
	if a := c.a; err != nil {
		a.w.cfg.log().Warn("worker: a checkpoint cannot be written, so it does not survive a restart of this agent",
			"task", a.key.Task, "attempt", a.key.N, "cause", err)
	}
}

// discardLocked discards a copy, with its record. The next start needs a recorded copy that is left at Close.
func (c *checkpoints) discardLocked(content *tasks.Content) {
	w := c.a.w
	if content.Blob == c.recorded {
		if w.closed {
			return
		}

		w.cfg.Journal.Write(func(error) {}, journal.Record{Kind: kindCheckpoint, ID: checkpointRecordID(c.a.key)})
		c.recorded = ""
	}
	w.cfg.Checkpoints.Discard(content)
}

// restoreCheckpointsLocked reads the copies of earlier starts from the journal, after the outcomes.
func (w *Worker) restoreCheckpointsLocked() error {
	if w.cfg.Checkpoints == nil {
		return nil
	}

	return w.cfg.Journal.Scan(kindCheckpoint, tasks.ID{}, func(id tasks.ID, b []byte) error {
		var rec checkpointRecord
		if len(b) == 0 || b[0] != outcomeVersion || tasks.Unpack(b[1:], &rec) != nil {
			w.cfg.log().Warn("worker: a checkpoint stays on disk and is not sent, as another version of scagent wrote it", "id", id)
			w.holdFilesIn(b)
			return nil
		}

		a := w.attempts[wire.Key{Task: rec.Task, N: rec.N}]
		if a == nil {
			a = w.reviveDeadLocked(&rec)
		}

		w.cfg.Hold(&rec.Copy.Content)
		a.checkpoints = &checkpoints{a: a, waiting: []tasks.CheckpointCopy{rec.Copy}, latest: rec.Copy.Blob, recorded: rec.Copy.Blob}

		a.checkpoints.parts.held = rec.Parts
		for _, part := range rec.Parts {
			w.cfg.Hold(&part)
		}
		return nil
	})
}

// reviveDeadLocked adds the attempt of a record, which has died with its agent and has left no outcome.
func (w *Worker) reviveDeadLocked(rec *checkpointRecord) *attempt {
	a := &attempt{
		task:    &unknownTask,
		w:       w,
		key:     wire.Key{Task: rec.Task, N: rec.N},
		master:  rec.Master,
		durable: true,
		terms:   wire.Terms{Detached: rec.Detached},
		phase:   wire.Finished,
		stop:    stop{delivery: sendCopies},
	}

	w.attempts[a.key] = a
	return a
}
