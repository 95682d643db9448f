package worker

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// While the master is disconnected, the newest copy of a checkpoint is recorded in the journal, so
// that it survives a restart of the worker. That applies only if the master has the task on disk.
// The restarted worker reports the copy before it reports the end of the attempt.

// kindCheckpoint is the journal kind for checkpoint records. Each record is the byte outcomeVersion
// followed by a checkpointRecord in msgpack.
const kindCheckpoint journal.Kind = 17

// checkpointRecord is the journal record of a checkpoint copy that the master has not responded to.
// Fields may be added to it.
type checkpointRecord struct {
	Task     tasks.ID
	N        uint32
	Master   string // node id
	Detached bool   // see wire.Terms
	Copy     tasks.CheckpointCopy
	Blobs    []tasks.Content `codec:"Parts,omitempty"` // the blobs of Copy.Results that the worker stores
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

// record makes the newest copy survive a restart, if necessary, by syncing it to disk and then
// writing its journal record. After an error, the copy is kept only until this agent exits.
func (c *checkpoints) record() {
	a, w := c.a, c.a.w
	w.mu.Lock()
	defer w.mu.Unlock()

	if !c.needsRecordLocked() {
		return
	}
	newest := c.waiting[len(c.waiting)-1]

	blobs := slices.DeleteFunc(slices.Clone(newest.Results.Blobs()), func(blob tasks.Content) bool { return !hasBlob(c.blobs.held, blob) })

	w.mu.Unlock()
	err := w.cfg.Sync(&newest.Content)
	for _, blob := range blobs {
		err = errors.Join(err, w.cfg.Sync(&blob))
	}
	w.mu.Lock()

	if !c.needsRecordLocked() || c.latest != newest.Blob {
		return
	}
	if err != nil {
		c.logUnrecorded(err)
		return
	}

	packed, _ := tasks.PackUTC(&checkpointRecord{a.key.Task, a.key.N, a.master, a.isDetached(), newest, blobs}) // plain fields cannot fail
	value := append([]byte{outcomeVersion}, packed...)
	w.cfg.Journal.Try(c.logUnrecorded, journal.Record{Kind: kindCheckpoint, ID: checkpointRecordID(a.key), Value: value})
	c.recorded = newest.Blob
}

// logUnrecorded logs why a copy or its record could not be written to disk. It does nothing if err
// is nil.
func (c *checkpoints) logUnrecorded(err error) {
	if a := c.a; err != nil {
		a.w.cfg.log().Warn("worker: a checkpoint cannot be written, so it does not survive a restart of this agent",
			"task", a.key.Task, "attempt", a.key.N, "cause", err)
	}
}

// discardLocked discards a copy and its journal record. After Close it leaves a recorded copy in
// place, because the worker will need it after a restart.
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

// restoreCheckpointsLocked loads the checkpoint copies that were in the journal when the worker
// started. Call it after the outcomes have been restored.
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

		a.checkpoints.blobs.held = rec.Blobs
		for _, blob := range rec.Blobs {
			w.cfg.Hold(&blob)
		}
		return nil
	})
}

// reviveDeadLocked recreates the attempt for rec, which died with its agent and left a checkpoint
// but no outcome.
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
