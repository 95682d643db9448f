package record

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// Run is a submission.
type Run struct {
	Spec     []byte
	Target   tasks.Target
	Options  tasks.Options
	Needs    []string
	QueuedAt schedule.Stamp
	Tasks    []Task

	Start   *Start       `codec:",omitempty"` // nil: the run was never pending
	Pending bool         `codec:",omitempty"` // earlier versions wrote it in place of Start
	Why     string       `codec:",omitempty"` // why the master has cancelled the tasks that have no result
	Cause   *tasks.Cause `codec:",omitempty"` // behind Why
	// Stored: the tasks of the run are in blocks, and the fields Spec, Needs and Tasks are empty.
	Stored bool `codec:",omitempty"`
	Blocks int  `codec:",omitempty"` // how many blocks a detached batch has; 0 in records before release 5
	Limit  int  `codec:",omitempty"` // see master.Batch.Limit
	// Complete: the client has sent all tasks. If an attended run is not complete, a restart has ended it.
	Complete bool `codec:",omitempty"`
	Unsent   int  `codec:",omitempty"` // inputs for which its client could not make a task
	// AllRecorded: each attempt of a rejoinable batch has a record.
	AllRecorded bool `codec:",omitempty"`
	// List is nil if the client has stored none, or has sent all its tasks.
	List *List `codec:",omitempty"`
	// Stopped: those tasks of the run were cancelled that have no result.
	Stopped   bool `codec:",omitempty"`
	Unfetched bool `codec:",omitempty"` // its files were not fetched yet; the totals replace it
	Recipe    bool `codec:",omitempty"` // its tasks make temporary files

	CancelledBy string `codec:",omitempty"` // the user who has cancelled the tasks that have no result
}

// List is a master.List.
type List struct {
	Count  int
	Lines  File
	Common []byte // a spec
}

// Task is one task of a run. Its position in Run.Tasks is its index.
type Task struct {
	ID     tasks.ID
	Worker string // id of the worker that the task is bound to; empty: none
	Name   string // of that worker
}

// Submission returns the recorded submission.
func (rec *Run) Submission() (tasks.Submission, error) {
	t, err := wire.DecodeTask(rec.Spec)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrFormat, err)
	}
	return tasks.Submission{Task: t, Target: rec.Target, Options: rec.Options, Needs: rec.Needs}, err
}

// Start is the progress of a run that is or was pending. It is a part of its Run.
type Start struct {
	Pending  bool
	Released schedule.Stamp // when it ceased to be pending
	Met      []tasks.ID     // the jobs for which it no longer waits
	Files    []jobfiles.Set // held until the run has ended, or until a Recipe is removed

	Usage jobfiles.Usage `codec:",omitempty"` // of Files, until the run has ended

	// Only runs with a Start whose tasks are bound have these three fields.
	Selected       schedule.Stamp        `codec:",omitempty"` // when its workers were selected
	Missing        []Missing             `codec:",omitempty"` // at that time
	WorkersLeftOut string                `codec:",omitempty"` // at that time, with the reasons
	LeftOutList    []tasks.LeftOutWorker `codec:",omitempty"` // the same as fields

	// Only schedules have the fields below.
	Last       schedule.Stamp // the last time that was run or left out
	LastRun    tasks.ID
	LastResult string // ResultDone, ResultFailed or ResultRemoved; empty until that run has ended
	LeftOut    int
	Missed     int `codec:",omitempty"` // times that passed while the schedule could not start a run

	// These two decide what happens when the clock is set, see package timetable.
	SkippedAt     schedule.Stamp `codec:",omitempty"` // when a time was last missed or left out
	BeforeSetBack schedule.Stamp `codec:",omitempty"` // Last before it went back, until the clock is there again

	Failed   int               `codec:",omitempty"` // runs
	Failures []tasks.FailedRun `codec:",omitempty"` // the last of them, the newest first
}

// Missing is a worker that had failed or left when a run selected its workers.
type Missing struct {
	ID, Name string
	Left     bool // in an orderly way
	At       time.Time
}

// Totals has the Summary of an ended run and the data of its retention. A run with a single
// task has no Totals if the result of this task is short.
type Totals struct {
	Name, Line                      string
	Several                         bool
	Done, Failed, Cancelled, Lost   int
	QueuedAt, StartedAt, FinishedAt schedule.Stamp
	Clock                           time.Duration // of the last task, see endRecord
	Bytes                           int64         // size of its records
	Files                           []File        // files of its tasks whose contents are not inside the results
	Interrupted                     bool          `codec:",omitempty"` // see master.Summary
	Stored                          bool          `codec:",omitempty"` // see Run
	Unfetched                       bool          `codec:",omitempty"` // its files were not fetched yet
	AllRead                         bool          `codec:",omitempty"` // see master.Batch
	Unsent                          int           `codec:",omitempty"` // see master.Summary
	Found                           bool          `codec:",omitempty"` // see master.Summary
	Verbatim                        bool          `codec:",omitempty"` // Line is no guess from the first input
	Owner                           string        `codec:",omitempty"`
	HasOutput                       bool          `codec:",omitempty"` // it is detached, and has output or values
}

// File is a file that is kept for an ended task.
type File struct {
	Index uint32 // of the task, unless the record belongs to it
	Blob  string
	Size  int64
	Input bool `codec:",omitempty"` // the task needs it when it is run again; otherwise the task has made it
}

// Content returns the content that f names.
func (f File) Content() *tasks.Content { return &tasks.Content{Blob: f.Blob, Size: f.Size} }

// ForFiles returns the record of the files that are kept for a task of a block. Without files, it removes the record.
func ForFiles(id tasks.ID, files []File) journal.Record {
	if files == nil {
		return journal.Record{Kind: KindFiles, ID: id}
	}
	return journal.Record{Kind: KindFiles, ID: id, Value: Encode(files)}
}

// The values of Start.LastResult. Earlier versions print them.
const (
	ResultDone    = "done"
	ResultFailed  = "failed"
	ResultRemoved = "was removed"
)
