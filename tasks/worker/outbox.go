package worker

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// Journal stores records on disk. It is implemented by *journal.Journal, which documents the
// methods.
type Journal interface {
	Try(done func(error), rs ...journal.Record)
	Write(done func(error), rs ...journal.Record)
	Scan(k journal.Kind, after tasks.ID, each func(tasks.ID, []byte) error) error
}

// kindOutcome is the journal kind for outcome records. Their ids are sequence numbers, in the order
// in which the attempts ended. The worker shares the agent's journal with the master, which uses
// the kinds below 16 and from 20 to 31.
const kindOutcome journal.Kind = 16

// outcomeVersion is the first byte of each record. It is followed by an outcomeRecord in msgpack,
// to which fields may be added.
const outcomeVersion = 1

// outcomeRecord is the outcome of an attempt that its master has not acknowledged.
type outcomeRecord struct {
	Task    tasks.ID
	N       uint32
	Master  string        // node id
	At      int64         // when the attempt ended, Unix ns
	Clock   time.Duration // when the attempt ended, by Config.Clock; 0 in old records
	Outcome []byte        // in its wire format
	Fault   tasks.Fault
	From    uint64 // offset at which Output begins
	Output  []piece
	Spool   string `codec:",omitempty"` // name of the file with the output before From

	Detached bool         `codec:",omitempty"` // see wire.Terms
	Cause    *tasks.Cause `codec:",omitempty"`
	Cost     *tasks.Cost  `codec:",omitempty"`

	TempDetails []byte `codec:",omitempty"` // in their wire format
}

var errRecord = errors.New("not a record of this version of scagent")

// stored is an attempt's entry in the outbox. It is separate from attempt to save memory, because
// most attempts are never stored.
type stored struct {
	number uint64
	size   int // of the record
	since  time.Duration
}

// outbox lists the outcomes that are on disk, or about to be written. Worker.mu guards it.
type outbox struct {
	attempts map[uint64]*attempt // by stored.number
	oldest   uint64              // no lower number is in attempts
	newest   uint64              // the last number that was assigned
	bytes    int                 // the total size of all records
	failing  bool                // the last write has failed
}

// recordOf returns the record for an attempt that has ended with o. It returns nil if the
// outcome must not be stored.
func (w *Worker) recordOf(a *attempt, o *tasks.Outcome, files []tasks.Content) []byte {
	if w.cfg.Journal == nil || !a.durable {
		return nil
	}
	if a.terms.Batch && !a.isDetached() { // a client waits, and a write for each task would delay it
		return nil
	}
	if len(files) > 0 && w.cfg.Sync == nil {
		return nil
	}

	rec := outcomeRecord{
		Task:    a.key.Task,
		N:       a.key.N,
		Master:  a.master,
		At:      time.Now().UnixNano(),
		Clock:   max(1, w.cfg.Clock.Now()),
		Outcome: wire.AppendOutcome(nil, o),
		Fault:   o.Fault,
		Cause:   o.Cause,
		Cost:    o.Cost,

		Detached:    a.isDetached(),
		TempDetails: wire.AppendTempDetails(nil, o),
	}
	a.out.Load().record(&rec)
	return rec.encode()
}

// storeLocked begins to write the record of an attempt that has ended. The result is sent without
// waiting for the write, because the outcome is safe as soon as the master has it.
func (w *Worker) storeLocked(a *attempt, record []byte) {
	b := &w.outbox
	b.add(a, &stored{number: b.newest + 1, size: len(record), since: w.cfg.Clock.Now()})
	entry := journal.Record{Kind: kindOutcome, ID: recordID(b.newest), Value: record}
	w.cfg.Journal.Try(func(err error) { w.written(a, err) }, entry)

	// Evict the oldest outcomes while the outbox exceeds its limits.
	for len(b.attempts) > w.cfg.MaxRetained || b.bytes > w.cfg.MaxRetainedBytes {
		for b.attempts[b.oldest] == nil {
			b.oldest++
		}

		old := b.attempts[b.oldest]

		// Keep the outcome in memory if it is being sent or is detached. There can't be many
		// detached ones, because a disconnected master sends no new attempts.
		staysInMemory := old.link != nil || old.isDetached()
		if staysInMemory {
			w.unstoreLocked(old)
			continue
		}
		w.cfg.log().Warn("worker: too many outcomes wait for masters, the oldest is dropped",
			"task", old.key.Task, "attempt", old.key.N)
		w.forgetLocked(old)
	}
}

// storeFilesAfter is how long an outcome with files waits for its ack before it is stored. Most files are
// fetched sooner, and never have to reach this disk.
const storeFilesAfter = time.Second

// storeWithFiles writes the files of an attempt to the disk, and then its record.
func (w *Worker) storeWithFiles(a *attempt, record []byte) {
	for i := range a.files {
		if err := w.cfg.Sync(&a.files[i]); err != nil { // usually the ack has removed it
			return
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.attempts[a.key] == a {
		w.storeLocked(a, record)
	}
}

// written is called when the record of a was written, or could not be. After an error, the
// outcome is kept in memory only.
func (w *Worker) written(a *attempt, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return
	}

	if err != nil && !w.outbox.failing {
		w.cfg.log().Warn("worker: outcomes do not survive a restart of this agent until they can be written", "cause", err)
	}

	w.outbox.failing = err != nil
	if err == nil || a.stored == nil {
		return
	}

	w.outbox.remove(a)
	if a.link == nil {
		w.expireLocked(a)
	}
}

func (b *outbox) add(a *attempt, s *stored) {
	if len(b.attempts) == 0 {
		b.oldest = s.number
	}
	a.stored = s
	b.newest = s.number
	b.attempts[s.number] = a
	b.bytes += s.size
}

func (b *outbox) remove(a *attempt) {
	delete(b.attempts, a.stored.number)
	b.bytes -= a.stored.size
	a.stored = nil
}

// unstoreLocked removes the outcome of a from the disk, if it is there. If that fails, the outcome
// is sent again after the next restart, which does no harm.
func (w *Worker) unstoreLocked(a *attempt) {
	if a.stored != nil {
		w.cfg.Journal.Write(func(error) {}, journal.Record{Kind: kindOutcome, ID: recordID(a.stored.number)})
		w.outbox.remove(a)
	}
}

// restoreLocked loads the outcomes that were stored in the journal before the worker restarted.
func (w *Worker) restoreLocked() error {
	var dated []journal.Record
	err := w.cfg.Journal.Scan(kindOutcome, tasks.ID{}, func(id tasks.ID, b []byte) error {
		n := recordNumber(id)
		var rec outcomeRecord
		a, err := w.revive(&rec, b)
		if err != nil {
			w.cfg.log().Warn("worker: an outcome stays on disk and is not sent, as another version of scagent wrote it", "number", n)
			w.outbox.newest = max(w.outbox.newest, n)
			w.holdFilesIn(b)
			return nil
		}

		if rec.Clock == 0 { // At may come from a wrong wall clock, so the retention begins now
			rec.Clock = max(1, w.cfg.Clock.Now())
			b = rec.encode()
			dated = append(dated, journal.Record{Kind: kindOutcome, ID: id, Value: b})
		}

		w.cfg.Clock.Advance(rec.Clock)
		w.outbox.add(a, &stored{number: n, size: len(b), since: rec.Clock})
		w.attempts[a.key] = a
		return nil
	})

	for _, r := range dated {
		w.cfg.Journal.Write(func(error) {}, r)
	}
	return err
}

// holdFilesIn keeps the files that a record refers to from being deleted, even though this release
// cannot decode the record.
func (w *Worker) holdFilesIn(record []byte) {
	for _, c := range journal.FilesIn(record) {
		w.cfg.Hold(&c)
	}
}

// revive reads rec from b, and returns the attempt that it describes.
func (w *Worker) revive(rec *outcomeRecord, b []byte) (*attempt, error) {
	if err := rec.decode(b); err != nil {
		return nil, err
	}

	var o tasks.Outcome
	if ok := wire.DecodeOutcome(rec.Outcome, &o); !ok {
		return nil, errRecord
	}
	if ok := wire.DecodeTempDetails(rec.TempDetails, &o); !ok {
		return nil, errRecord
	}
	o.Cause = cmp.Or(rec.Cause, o.Cause)
	o.Cost = rec.Cost
	o.Fault = rec.Fault
	if o.Fault == tasks.FaultRestart {
		o.Fault = tasks.FaultUnknown // the task stopped this agent, and the agent is running again
	}

	a := &attempt{
		task:    &unknownTask,
		w:       w,
		key:     wire.Key{Task: rec.Task, N: rec.N},
		master:  rec.Master,
		durable: true,
		terms:   wire.Terms{Detached: rec.Detached},
		phase:   wire.Finished,
		files:   filesOf(&o),
	}
	for i := range a.files {
		w.cfg.Hold(&a.files[i])
	}
	a.out.Store(restoredOutput(a.key, rec, w.spools))

	var err error
	a.result, err = wire.NewResult(a.key, &o)
	return a, err
}

func (rec *outcomeRecord) encode() []byte {
	b, err := tasks.PackUTC(rec)
	if err != nil {
		panic(fmt.Sprintf("worker: %v", err)) // impossible for plain fields
	}
	return append([]byte{outcomeVersion}, b...)
}

func (rec *outcomeRecord) decode(b []byte) error {
	if len(b) == 0 || b[0] != outcomeVersion {
		return errRecord
	}
	return tasks.Unpack(b[1:], rec)
}

// recordID returns the journal's id for the outcome with a number.
func recordID(n uint64) (id tasks.ID) {
	binary.BigEndian.PutUint64(id[len(id)-8:], n)
	return id
}

// recordNumber is the reverse of recordID.
func recordNumber(id tasks.ID) uint64 { return binary.BigEndian.Uint64(id[len(id)-8:]) }
