package record

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// Attempt is the journal record of a task's newest attempt and the attempts before it. It is
// written before an attempt is sent, unless a Reservation covers the attempt, and again before an
// at-most-once attempt is granted permission to start.
type Attempt struct {
	N       uint32
	Starts  uint16 // attempts that have started or may have, including this one
	Retries uint16
	Granted bool
	Over    bool // it failed or was interrupted, and another follows
	Deaths  uint8
	Worker  string // the worker's id
	Name    string
	Boot    string
	Lost    []Lost   // only in old records
	Unable  []string // ids of workers that could not start it
	Failed  []string // ids of workers on which it failed
	Past    []Past
	// Restarting is true if the attempt stopped its worker's agent.
	Restarting bool

	StartCounted bool `codec:",omitempty"` // as in Open.StartCounted

	Sent  schedule.Stamp `codec:",omitempty"`
	Older []Open         `codec:",omitempty"` // the other attempts that are open, the newest first

	Delay *Delay `codec:",omitempty"` // the wait before the next attempt

	// The tasks of a run share the retries of its setup, so a restart uses the highest count in their records.
	SetupRetries int    `codec:",omitempty"` // the number of retries begun
	SetupDelay   *Delay `codec:",omitempty"` // the wait before the next setup retry
}

// Delay is a wait that continues after a restart.
type Delay struct {
	Until  schedule.Stamp
	Length time.Duration
}

// Left returns the rest of the wait. It never exceeds Length, even if the clock was set back or a new leader's clock is
// behind. d may be nil.
func (d *Delay) Left(now time.Time) time.Duration {
	if d == nil {
		return 0
	}
	return max(0, min(d.Until.Time().Sub(now), d.Length))
}

// Open is an attempt that was sent to a worker, or is about to be, and has not ended.
type Open struct {
	N                  uint32
	Worker, Name, Boot string
	Sent               schedule.Stamp // 0 if unknown
	Restarting         bool
	StartCounted       bool `codec:",omitempty"` // a LimitStart was recorded for it, though that may have expired
}

// SetNewest records o as the newest attempt, and marks it as open.
func (a *Attempt) SetNewest(o Open) {
	a.Over = false
	a.Worker = o.Worker
	a.Name = o.Name
	a.Boot = o.Boot
	a.Sent = o.Sent
	a.Restarting = o.Restarting
	a.StartCounted = o.StartCounted
}

// AllOpen returns the open attempts, the newest first.
func (a *Attempt) AllOpen() []Open {
	if a.Over {
		return a.Older
	}

	newest := Open{N: a.N, Worker: a.Worker, Name: a.Name, Boot: a.Boot, Sent: a.Sent, Restarting: a.Restarting, StartCounted: a.StartCounted}
	return append([]Open{newest}, a.Older...)
}

// Lost is an attempt whose worker was lost.
type Lost struct {
	N    uint32
	Node string
}

// Past is the form in which a tasks.PastAttempt is kept in memory and on disk. StartFailed marks an
// attempt whose worker couldn't start the task.
type Past struct {
	N              uint32
	Worker, Name   string // id and name
	Started, Ended schedule.Stamp
	Code           tasks.Code
	Exit           int
	Signal, Text   string

	OutputBytes int64        `codec:",omitempty"` // set only in results; until the task ends, PastOutput has the size
	StartFailed bool         `codec:",omitempty"`
	Cause       *tasks.Cause `codec:",omitempty"`
}

// PastAttempts converts stored past attempts to the form used in results.
func PastAttempts(records []Past) (past []tasks.PastAttempt) {
	for _, p := range records {
		past = append(past, tasks.PastAttempt{
			N:        p.N,
			Worker:   p.Name,
			WorkerID: p.Worker,
			Started:  p.Started.Time(),
			Ended:    p.Ended.Time(),
			Code:     p.Code,
			Exit:     p.Exit,
			Signal:   p.Signal,
			Text:     p.Text,
			Cause:    cmp.Or(p.Cause, oldtext.Cause(p.Code, p.Text)),

			OutputBytes: p.OutputBytes,
			StartFailed: p.StartFailed,
		})
	}
	return past
}

func pastRecords(past []tasks.PastAttempt) (records []Past) {
	for _, p := range past {
		records = append(records, Past{
			N:       p.N,
			Worker:  p.WorkerID,
			Name:    p.Worker,
			Started: schedule.StampOf(p.Started),
			Ended:   schedule.StampOf(p.Ended),
			Code:    p.Code,
			Exit:    p.Exit,
			Signal:  p.Signal,
			Text:    p.Text,
			Cause:   p.Cause,

			OutputBytes: p.OutputBytes,
			StartFailed: p.StartFailed,
		})
	}
	return records
}
