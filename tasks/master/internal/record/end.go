package record

import (
	"cmp"
	"encoding/base32"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/wire"
)

// endRecord is the stored result of a task that isn't in a block.
type endRecord struct {
	Run                  tasks.ID
	Index                uint32
	Kind                 tasks.Kind
	State                tasks.State
	Worker, WorkerID     string
	Attempt              uint32
	QueuedAt, FinishedAt schedule.Stamp
	Outcome              []byte // encoded by encodeOutcome
	Fault                tasks.Fault
	Stdout, Stderr       []byte
	StdoutCut, StderrCut int64
	Name, Line, Input    string
	Past                 []Past
	Clock                time.Duration // the time by master.Config.Clock when the task ended
	Order                []byte        // how Stdout and Stderr alternate
	Origin               *tasks.Origin `codec:",omitempty"`

	Environment *tasks.Environment `codec:",omitempty"`
	Cause       *tasks.Cause       `codec:",omitempty"`
	Temp        []tasks.OutputFile `codec:",omitempty"`
	TempUsed    []byte             `codec:",omitempty"`
	TempDirs    []tasks.OutputFile `codec:",omitempty"`

	Owner, CancelledBy string `codec:",omitempty"`
	TrustedWorker      bool   `codec:",omitempty"`
	Reused             bool   `codec:",omitempty"`
	Listing            []byte `codec:",omitempty"` // set only by EncodeReusedEnd

	Cost *tasks.Cost `codec:",omitempty"`
}

// storedEnd is the stored result of a task in a block. There may be millions of these, so it omits
// what the block already records, and is encoded as an array without field names.
type storedEnd struct {
	_struct              struct{} `codec:",toarray"` //lint:ignore U1000 the encoder reads the tag
	Number               uint32   // how many of the run's tasks ended earlier
	State                uint8    // an index into FinalStates
	Worker               string
	WorkerID             []byte // encoded by packNode
	Attempt              uint32
	FinishedAt           schedule.Stamp
	Outcome              []byte
	Fault                tasks.Fault
	Stdout, Stderr       []byte
	StdoutCut, StderrCut int64
	Order                []byte
	Past                 []Past
	CancelledBy          string // old records lack this field and those below
	Cause                *tasks.Cause
	Temp                 []tasks.OutputFile
	TrustedWorker        bool
	TempUsed             []byte
	TempDirs             []tasks.OutputFile
	Reused               bool
	Cost                 *tasks.Cost
}

// FinalStates lists the states in which a task can end. Stored results refer to them by index, so
// new states must be appended.
var FinalStates = []tasks.State{tasks.StateDone, tasks.StateFailed, tasks.StateCancelled, tasks.StateLost}

// nodeIDBytes is the length of a node id in its binary form.
const nodeIDBytes = 16

// nodeIDs is the encoding of the ids of nodes.
var nodeIDs = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// packNode returns the binary form of a node id. If id isn't a well-formed node id, it returns the
// string's bytes unchanged.
func packNode(id string) []byte {
	b, err := nodeIDs.DecodeString(id)
	if err == nil && len(b) == nodeIDBytes && nodeIDs.EncodeToString(b) == id {
		return b
	}
	return []byte(id)
}

// unpackNode is the reverse of packNode.
func unpackNode(b []byte) string {
	if len(b) == nodeIDBytes {
		return nodeIDs.EncodeToString(b)
	}
	return string(b)
}

// encodeOutcome encodes o in a form that all releases can read. It omits o.Temp, which records
// store in a separate field.
func encodeOutcome(o tasks.Outcome) []byte {
	o.Temp = nil
	return wire.AppendOutcome(nil, &o)
}

// EncodeEnd encodes r as an endRecord. clock is the reading of master.Config.Clock when the task
// ended.
func EncodeEnd(r *tasks.Result, clock time.Duration) []byte { return Encode(newEndRecord(r, clock)) }

func newEndRecord(r *tasks.Result, clock time.Duration) *endRecord {
	return &endRecord{
		Run:        r.Run,
		Index:      uint32(r.Index),
		Kind:       r.Kind,
		State:      r.State,
		Worker:     r.Worker,
		WorkerID:   r.WorkerID,
		Attempt:    r.Attempt,
		QueuedAt:   schedule.StampOf(r.QueuedAt),
		FinishedAt: schedule.StampOf(r.FinishedAt),
		Outcome:    encodeOutcome(r.Outcome),
		Temp:       r.Temp,
		TempDirs:   r.TempDirs,
		TempUsed:   []byte(r.TempUsed),
		Fault:      r.Fault,
		Cause:      r.Cause,
		Stdout:     r.Stdout,
		Stderr:     r.Stderr,
		StdoutCut:  r.StdoutCut,
		StderrCut:  r.StderrCut,
		Name:       r.Name,
		Line:       r.Line,
		Input:      r.Input,
		Past:       pastRecords(r.Past),
		Clock:      clock,
		Order:      r.Order,
		Origin:     r.Origin,

		Environment:   r.Environment,
		Owner:         r.Owner,
		CancelledBy:   r.CancelledBy,
		TrustedWorker: r.TrustedWorker,
		Reused:        r.Reused,
		Cost:          r.Cost,
	}
}

// EncodeStoredEnd encodes the result of a task in a block. number is how many of the run's tasks
// ended before it.
func EncodeStoredEnd(r *tasks.Result, number uint32) []byte {
	return encodeVersion(StoredVersion, &storedEnd{
		Number:     number,
		State:      uint8(slices.Index(FinalStates, r.State)),
		Worker:     r.Worker,
		WorkerID:   packNode(r.WorkerID),
		Attempt:    r.Attempt,
		FinishedAt: schedule.StampOf(r.FinishedAt),
		Outcome:    encodeOutcome(r.Outcome),
		Temp:       r.Temp,
		TempDirs:   r.TempDirs,
		TempUsed:   []byte(r.TempUsed),
		Fault:      r.Fault,
		Cause:      r.Cause,
		Stdout:     r.Stdout,
		Stderr:     r.Stderr,
		StdoutCut:  r.StdoutCut,
		StderrCut:  r.StderrCut,
		Order:      r.Order,
		Past:       pastRecords(r.Past),

		CancelledBy:   r.CancelledBy,
		TrustedWorker: r.TrustedWorker,
		Reused:        r.Reused,
		Cost:          r.Cost,
	})
}

// DecodeStoredEnd decodes a result written by EncodeStoredEnd. The caller must fill in the
// remaining fields from the task's block.
func DecodeStoredEnd(id tasks.ID, b []byte) (r *tasks.Result, number uint32, err error) {
	var e storedEnd
	if err := tasks.Unpack(b[1:], &e); err != nil || int(e.State) >= len(FinalStates) {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, ErrFormat)
	}

	r = &tasks.Result{ID: id}
	if ok := wire.DecodeOutcome(e.Outcome, &r.Outcome); !ok {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, ErrFormat)
	}

	r.State = FinalStates[e.State]
	r.Worker = e.Worker
	r.WorkerID = unpackNode(e.WorkerID)
	r.Attempt = e.Attempt
	r.FinishedAt = e.FinishedAt.Time()
	r.Fault = e.Fault
	r.Cause = cmp.Or(e.Cause, oldtext.ResultCause(r.State, r.Code, r.Text))
	r.Stdout = e.Stdout
	r.Stderr = e.Stderr
	r.StdoutCut = e.StdoutCut
	r.StderrCut = e.StderrCut
	r.Order = e.Order
	r.CancelledBy = e.CancelledBy
	r.Past = PastAttempts(e.Past)
	r.Temp = e.Temp
	r.TempDirs = e.TempDirs
	r.TempUsed = string(e.TempUsed)
	r.TrustedWorker = e.TrustedWorker
	r.Reused = e.Reused
	r.Cost = e.Cost
	return r, e.Number, nil
}

// DecodeEnd returns the result in an endRecord, and the time of master.Config.Clock when the task ended.
func DecodeEnd(id tasks.ID, b []byte) (*tasks.Result, time.Duration, error) {
	var e endRecord
	if err := Decode(b, &e); err != nil {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, err)
	}

	r := &tasks.Result{
		ID:         id,
		Run:        e.Run,
		Index:      int(e.Index),
		Kind:       e.Kind,
		State:      e.State,
		Worker:     e.Worker,
		WorkerID:   e.WorkerID,
		Attempt:    e.Attempt,
		QueuedAt:   e.QueuedAt.Time(),
		FinishedAt: e.FinishedAt.Time(),
		Stdout:     e.Stdout,
		Stderr:     e.Stderr,
		StdoutCut:  e.StdoutCut,
		StderrCut:  e.StderrCut,
		Name:       e.Name,
		Line:       e.Line,
		Input:      e.Input,
		Past:       PastAttempts(e.Past),
		Order:      e.Order,
		Origin:     e.Origin,
	}
	r.Fault = e.Fault
	r.Environment = e.Environment
	r.Owner = e.Owner
	r.CancelledBy = e.CancelledBy

	if ok := wire.DecodeOutcome(e.Outcome, &r.Outcome); !ok || !r.State.Final() {
		return nil, 0, fmt.Errorf("result of task %s: %w", id, ErrFormat)
	}
	r.Cause = cmp.Or(e.Cause, oldtext.ResultCause(r.State, r.Code, r.Text))
	r.Temp = e.Temp
	r.TempDirs = e.TempDirs
	r.TempUsed = string(e.TempUsed)
	r.TrustedWorker = e.TrustedWorker
	r.Reused = e.Reused
	r.Cost = e.Cost
	return r, e.Clock, nil
}
