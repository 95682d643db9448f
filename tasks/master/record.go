package master

import (
	"bytes"
	"compress/flate"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// Kinds of journal records, with the ids that they are stored by. New kinds get new numbers. Those
// from 16 on belong to package worker, and those from 32 on to package uptime.
const (
	kindRun     journal.Kind = 1 // by run: the submission
	kindAttempt journal.Kind = 2 // by task: its newest attempt, until the task has ended
	kindEnd     journal.Kind = 3 // by task: its result
	kindCancel  journal.Kind = 4 // by task: the reason why it is to be stopped

	// By task: it has ended in this state. These records are empty. Successful tasks have none.
	kindFailed    journal.Kind = 5
	kindCancelled journal.Kind = 6
	kindLost      journal.Kind = 7

	kindTotals  journal.Kind = 8  // by ended run: see totalsRecord
	kindIndexed journal.Kind = 9  // by the zero ID: the journal has kinds 5 to 7 for all ended tasks
	kindFetched journal.Kind = 10 // by task or run: the files that it made were fetched and removed, see recordFetched

	kindBlock journal.Kind = 11 // by its first task: see blockRecord
	kindFiles journal.Kind = 12 // by task of a block: the files that are kept for it, see fileRecord
)

// recordVersion is the first byte of each record. The struct follows in msgpack; fields may be added.
// The record of a durable batch and the ends of its tasks have storedVersion: versions of scagent that do not know blocks
// then leave the batch on disk. The record of a run with a Start or a Pace has startVersion, because versions that do not
// know these would start all its tasks at once. So has that of a run with needs, no slot or all slots. A record with
// deflatedVersion has its struct in the format of package flate.
const (
	recordVersion   = 1
	storedVersion   = 2
	startVersion    = 3
	deflatedVersion = 4
)

var errRecord = errors.New("not a record of this version of scagent")

// runRecord is a submission.
type runRecord struct {
	Spec     []byte
	Target   tasks.Target
	Options  tasks.Options
	Needs    []string
	QueuedAt schedule.Stamp
	Tasks    []taskRecord

	Start   *startRecord `codec:",omitempty"` // nil: the run was never pending
	Pending bool         `codec:",omitempty"` // earlier versions wrote it in place of Start
	Why     string       `codec:",omitempty"` // see retainedItem.why
	// Stored: the tasks of the run are in blocks, and the fields Spec, Needs and Tasks are empty.
	Stored bool `codec:",omitempty"`
	Limit  int  `codec:",omitempty"` // see Batch.Limit
	// Complete: the client has sent all tasks. If an attended run is not complete, a restart has ended it.
	Complete bool `codec:",omitempty"`
	// Stopped: those tasks of the run were cancelled that have no result.
	Stopped   bool `codec:",omitempty"`
	Unfetched bool `codec:",omitempty"` // see retainedItem; the totals replace it
}

// blockRecord has up to blockTasks tasks of a run. Their ids follow the id of the record.
type blockRecord struct {
	Run      tasks.ID
	Name     string // of the run
	QueuedAt schedule.Stamp
	Indexes  []uint32
	Specs    [][]byte
	Needs    [][]string      // the interpreters for each task; there may be fewer than tasks
	Inputs   []tasks.Content // contents that the tasks name
}

// leastDeflated is the size from which a blockRecord is compressed. Its specs are mostly the same.
const leastDeflated = 8 << 10

var deflaters = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return w
}}

func (b *blockRecord) encode() []byte {
	plain := encodeRecord(b)
	if len(plain) < leastDeflated {
		return plain
	}
	out, w := bytes.NewBuffer([]byte{deflatedVersion}), deflaters.Get().(*flate.Writer)
	defer deflaters.Put(w)
	w.Reset(out)
	w.Write(plain[1:]) // a buffer returns no errors
	w.Close()
	return out.Bytes()
}

// needs returns the interpreters for a task.
func (b *blockRecord) needs(n int) []string {
	if n < len(b.Needs) {
		return b.Needs[n]
	}
	return nil
}

// taskRecord is one task of a run. Its position in runRecord.Tasks is its index.
type taskRecord struct {
	ID     tasks.ID
	Worker string // id of the worker that the task is bound to; empty: none
	Name   string // of that worker
}

// attemptRecord is written before an attempt is sent, and again before its grant is.
type attemptRecord struct {
	N       uint32
	Starts  uint16 // attempts that have started or may have, including this one
	Retries uint16
	Granted bool
	Over    bool // it failed or was interrupted, and another follows
	Deaths  uint8
	Worker  string // id
	Name    string
	Boot    string
	Lost    []lostRecord
	Unable  []string // ids of workers that could not start it
	Failed  []string // ids of workers on which it failed
	Past    []pastRecord
	// Restarting: it stopped its worker's agent, see awaitRestart.
	Restarting bool
}

// totalsRecord has the Summary of an ended run and the data of its retainedItem. A run with a single
// task has no totalsRecord if the result of this task is short.
type totalsRecord struct {
	Name, Line                      string
	Several                         bool
	Done, Failed, Cancelled, Lost   int
	QueuedAt, StartedAt, FinishedAt schedule.Stamp
	Clock                           time.Duration // of the last task, see endRecord
	Bytes                           int64         // size of its records
	Files                           []fileRecord  // files of its tasks whose contents are not inside the results
	Interrupted                     bool          `codec:",omitempty"` // see Summary
	Stored                          bool          `codec:",omitempty"` // see runRecord
	Unfetched                       bool          `codec:",omitempty"` // see retainedItem
	AllRead                         bool          `codec:",omitempty"` // see Batch
	Found                           bool          `codec:",omitempty"` // see Summary
	Verbatim                        bool          `codec:",omitempty"` // Line is no guess, see lineOfTotals
}

type fileRecord struct {
	Index uint32 // of the task, unless the record belongs to it
	Blob  string
	Size  int64
	Input bool `codec:",omitempty"` // the task needs it when it is run again; otherwise the task has made it
}

func (f fileRecord) content() *tasks.Content { return &tasks.Content{Blob: f.Blob, Size: f.Size} }

type lostRecord struct {
	N    uint32
	Node string
}

// endRecord is a result.
type endRecord struct {
	Run                  tasks.ID
	Index                uint32
	Kind                 tasks.Kind
	State                tasks.State
	Worker, WorkerID     string
	Attempt              uint32
	QueuedAt, FinishedAt schedule.Stamp
	Outcome              []byte // encoded
	Fault                tasks.Fault
	Stdout, Stderr       []byte
	StdoutCut, StderrCut int64
	Name, Line, Input    string
	Past                 []pastRecord
	Clock                time.Duration // the time by Config.Clock when the task ended
	Order                []byte        // see tasks.Result
	Origin               *tasks.Origin `codec:",omitempty"`
}

// storedEnd is the result of a task in a block. It lacks what the block says, and the names of its fields, because there
// may be millions.
type storedEnd struct {
	_struct              struct{} `codec:",toarray"` //lint:ignore U1000 the encoder reads the tag
	Number               uint32   // of earlier ends in the run
	State                uint8    // an index of finalStates
	Worker               string
	WorkerID             []byte // see packNode
	Attempt              uint32
	FinishedAt           schedule.Stamp
	Outcome              []byte
	Fault                tasks.Fault
	Stdout, Stderr       []byte
	StdoutCut, StderrCut int64
	Order                []byte
	Past                 []pastRecord
}

// finalStates has the states in which a task ends. New ones are appended.
var finalStates = []tasks.State{tasks.StateDone, tasks.StateFailed, tasks.StateCancelled, tasks.StateLost}

// nodeIDs is the encoding of the ids of nodes.
var nodeIDs = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// packNode returns the bytes that the id of a node encodes. For other texts it returns the text.
func packNode(id string) []byte {
	if b, err := nodeIDs.DecodeString(id); err == nil && len(b) == 16 && nodeIDs.EncodeToString(b) == id {
		return b
	}
	return []byte(id)
}

// unpackNode is the reverse of packNode.
func unpackNode(b []byte) string {
	if len(b) == 16 {
		return nodeIDs.EncodeToString(b)
	}
	return string(b)
}

func encodeRecord(v any) []byte { return encodeVersion(recordVersion, v) }

func encodeVersion(version byte, v any) []byte {
	b, err := tasks.Pack(v)
	if err != nil {
		panic(fmt.Sprintf("master: %v", err)) // cannot happen with these structs
	}
	return append([]byte{version}, b...)
}

func decodeRecord(b []byte, v any) (err error) {
	if len(b) == 0 || b[0] < recordVersion || b[0] > deflatedVersion {
		return errRecord
	}
	packed := b[1:]
	if b[0] == deflatedVersion {
		packed, err = io.ReadAll(flate.NewReader(bytes.NewReader(packed)))
	}
	if err == nil {
		err = tasks.Unpack(packed, v)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errRecord, err)
	}
	return nil
}

// encodeSubmission returns the runRecord of r, which was submitted as s.
func (r *Run) encodeSubmission(s *tasks.Submission, spec []byte) []byte {
	rec := runRecord{Start: r.startRecord(), Spec: spec, Target: s.Target, Options: s.Options, Needs: s.Needs, QueuedAt: r.tasks[0].queuedAt, Tasks: make([]taskRecord, len(r.tasks))}
	for i, t := range r.tasks {
		rec.Tasks[i].ID = t.ID
		if t.bound() != nil {
			rec.Tasks[i].Worker, rec.Tasks[i].Name = t.bound().ID, t.bound().Info.Name
		}
	}
	return rec.encode(recordVersion)
}

// encode returns the record with a version, or with a later one if its options need that.
func (rec *runRecord) encode(version byte) []byte {
	if o := &rec.Options; o.Start != nil || o.Pace != nil || o.Need != "" || o.Slots < 0 {
		version = startVersion
	}
	return encodeVersion(version, rec)
}

// encodeEnd returns the endRecord of a task that ended at a time of Config.Clock.
func encodeEnd(r *tasks.Result, clock time.Duration) []byte {
	return encodeRecord(&endRecord{
		Run: r.Run, Index: uint32(r.Index), Kind: r.Kind, State: r.State, Worker: r.Worker, WorkerID: r.WorkerID, Attempt: r.Attempt,
		QueuedAt: schedule.StampOf(r.QueuedAt), FinishedAt: schedule.StampOf(r.FinishedAt), Outcome: wire.AppendOutcome(nil, &r.Outcome), Fault: r.Fault,
		Stdout: r.Stdout, Stderr: r.Stderr, StdoutCut: r.StdoutCut, StderrCut: r.StderrCut,
		Name: r.Name, Line: r.Line, Input: r.Input, Past: pastRecords(r.Past), Clock: clock, Order: r.Order, Origin: r.Origin,
	})
}

// encodeStoredEnd returns the storedEnd of a task.
func encodeStoredEnd(r *tasks.Result, number uint32) []byte {
	return encodeVersion(storedVersion, &storedEnd{
		Number: number, State: uint8(slices.Index(finalStates, r.State)), Worker: r.Worker, WorkerID: packNode(r.WorkerID), Attempt: r.Attempt, FinishedAt: schedule.StampOf(r.FinishedAt),
		Outcome: wire.AppendOutcome(nil, &r.Outcome), Fault: r.Fault, Stdout: r.Stdout, Stderr: r.Stderr, StdoutCut: r.StdoutCut, StderrCut: r.StderrCut,
		Order: r.Order, Past: pastRecords(r.Past),
	})
}

// decodeStoredEnd returns the result in a storedEnd, which completeResult completes.
func decodeStoredEnd(id tasks.ID, b []byte) (r *tasks.Result, number uint32, err error) {
	var e storedEnd
	r = &tasks.Result{ID: id}
	if err = tasks.Unpack(b[1:], &e); err != nil || !wire.DecodeOutcome(e.Outcome, &r.Outcome) || int(e.State) >= len(finalStates) {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, errRecord)
	}
	r.State, r.Worker, r.WorkerID, r.Attempt, r.FinishedAt, r.Fault = finalStates[e.State], e.Worker, unpackNode(e.WorkerID), e.Attempt, e.FinishedAt.Time(), e.Fault
	r.Stdout, r.Stderr, r.StdoutCut, r.StderrCut, r.Order, r.Past = e.Stdout, e.Stderr, e.StdoutCut, e.StderrCut, e.Order, pastAttempts(e.Past)
	return r, e.Number, nil
}

// decodeEnd returns the result in an endRecord, and the time of Config.Clock when the task ended.
func decodeEnd(id tasks.ID, b []byte) (*tasks.Result, time.Duration, error) {
	var e endRecord
	if err := decodeRecord(b, &e); err != nil {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, err)
	}
	r := &tasks.Result{
		ID: id, Run: e.Run, Index: int(e.Index), Kind: e.Kind, State: e.State, Worker: e.Worker, WorkerID: e.WorkerID, Attempt: e.Attempt,
		QueuedAt: e.QueuedAt.Time(), FinishedAt: e.FinishedAt.Time(), Stdout: e.Stdout, Stderr: e.Stderr, StdoutCut: e.StdoutCut, StderrCut: e.StderrCut,
		Name: e.Name, Line: e.Line, Input: e.Input, Past: pastAttempts(e.Past), Order: e.Order, Origin: e.Origin,
	}
	r.Fault = e.Fault
	if !wire.DecodeOutcome(e.Outcome, &r.Outcome) || !r.State.Final() {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, errRecord)
	}
	return r, e.Clock, nil
}
