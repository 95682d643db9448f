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

// Run is the journal record of a submission.
//
// Options contains the submitted options, including Start, Pace, Key and Grace. For a retry,
// Options.Round gives the job's first run, the number of the round, and the positions of the
// repeated tasks.
//
// Blocks lets the agent tell which run an unreadable block belongs to. If Unfetched isn't set, a
// detached batch's files are protected after a restart only if a later task produces files too.
//
// Results and past attempts have an optional Cause, as a Run does. For old records without it, the
// cause is derived from the text.
type Run struct {
	Spec     []byte
	Target   tasks.Target
	Options  tasks.Options
	Needs    []string
	QueuedAt schedule.Stamp
	Tasks    []Task

	Start   *Start       `codec:",omitempty"` // nil if the run was never pending
	Pending bool         `codec:",omitempty"` // old records have it instead of Start
	Why     string       `codec:",omitempty"` // why the master cancelled the tasks that have no result
	Cause   *tasks.Cause `codec:",omitempty"` // the machine-readable form of Why
	// Stored is true if the run's tasks are stored in blocks. Spec, Needs and Tasks are then empty.
	Stored bool `codec:",omitempty"`
	Blocks int  `codec:",omitempty"` // the number of blocks in a detached batch; 0 in old records
	Limit  int  `codec:",omitempty"` // the most tasks that run at once, as in master.Batch.Limit
	// Complete is true once the client has sent all tasks. If a restart ends an attended run that
	// isn't complete, the run counts as interrupted.
	Complete bool `codec:",omitempty"`
	Unsent   int  `codec:",omitempty"` // the number of inputs that the client couldn't turn into tasks
	// AllRecorded is true if every attempt of a rejoinable batch has its own record.
	AllRecorded bool `codec:",omitempty"`
	// List is the stored list of a followed batch's tasks. It is nil if the client stored none, or
	// if the batch has ended with all its tasks.
	List *List `codec:",omitempty"`
	// Stopped is true if every task of the run that has no result was cancelled.
	Stopped   bool `codec:",omitempty"`
	Unfetched bool `codec:",omitempty"` // its tasks made files that haven't been fetched; superseded by Totals
	Recipe    bool `codec:",omitempty"` // its tasks make temporary files

	CancelledBy string `codec:",omitempty"` // the user who has cancelled the tasks that have no result
}

// List is the stored form of a master.List. Lines refers to a blob with all tasks of a followed
// batch, in the format of api.ListRequest.
//
// The list is removed if the batch ends with all of these tasks. Otherwise one retry round gets the
// remaining tasks, at the positions from Round.FirstNew on.
type List struct {
	Count  int
	Lines  File
	Common []byte // the encoded task fields that Lines omits
}

// Task is one task of a run. Its position in Run.Tasks is its index.
type Task struct {
	ID     tasks.ID
	Worker string // id of the worker that the task is bound to, or empty
	Name   string // name of that worker
}

// Submission returns the recorded submission.
func (rec *Run) Submission() (tasks.Submission, error) {
	t, err := wire.DecodeTask(rec.Spec)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrFormat, err)
	}
	return tasks.Submission{Task: t, Target: rec.Target, Options: rec.Options, Needs: rec.Needs}, err
}

// Start records the progress of a run that is waiting to start, or had to wait. For a schedule, it
// also records the last time, run and result. It is stored in the Run record.
type Start struct {
	Pending  bool
	Released schedule.Stamp // when the run stopped waiting
	Met      []tasks.ID     // the jobs for which it no longer waits
	Files    []jobfiles.Set // input files from other jobs; kept until the run ends, or until a Recipe is removed

	Usage jobfiles.Usage `codec:",omitempty"` // the versions of Files in use; kept until the run ends

	// These fields are set only if the run has a Start option and its tasks are bound to workers.
	Selected       schedule.Stamp        `codec:",omitempty"` // when its workers were selected
	Missing        []Missing             `codec:",omitempty"` // the workers that had failed or left by then
	WorkersLeftOut string                `codec:",omitempty"` // the workers that were left out then, and why
	LeftOutList    []tasks.LeftOutWorker `codec:",omitempty"` // WorkersLeftOut in structured form

	// Only schedules have the fields below.
	Last       schedule.Stamp // the scheduled times up to this time were run or skipped
	LastRun    tasks.ID
	LastResult string // ResultDone, ResultFailed or ResultRemoved; empty until that run has ended
	LeftOut    int
	Missed     int `codec:",omitempty"` // scheduled times that passed while no run could be started

	// Package timetable uses these two fields to handle changes to the system clock.
	SkippedAt     schedule.Stamp `codec:",omitempty"` // when a time was last missed or skipped
	BeforeSetBack schedule.Stamp `codec:",omitempty"` // Last before the clock was set back; cleared when it catches up

	Failed   int               `codec:",omitempty"` // the number of failed runs
	Failures []tasks.FailedRun `codec:",omitempty"` // the most recent failed runs, newest first
}

// Missing is a worker that had failed or left when a run selected its workers.
type Missing struct {
	ID, Name string
	Left     bool // it left cleanly rather than failing
	At       time.Time
}

// Totals stores an ended run's summary and the data that retention needs. A run with a single task
// has no Totals if its records are small, unless it is a batch.
type Totals struct {
	Name, Line                      string
	Several                         bool
	Done, Failed, Cancelled, Lost   int
	QueuedAt, StartedAt, FinishedAt schedule.Stamp
	Clock                           time.Duration // when the last task ended, by master.Config.Clock
	Bytes                           int64         // size of its records
	Files                           []File        // its tasks' files that aren't inlined in the results; empty for a batch
	Interrupted                     bool          `codec:",omitempty"` // the client left before the end, or the run was stopped before its last input
	Stored                          bool          `codec:",omitempty"` // the tasks are stored in blocks
	Unfetched                       bool          `codec:",omitempty"` // its files were not fetched yet
	AllRead                         bool          `codec:",omitempty"` // the batch had all its tasks when it was interrupted
	Unsent                          int           `codec:",omitempty"` // tasks of its List that the client didn't add
	Found                           bool          `codec:",omitempty"` // it is a search that reached its number of successes
	Verbatim                        bool          `codec:",omitempty"` // Line is exact, not guessed from the first input
	Owner                           string        `codec:",omitempty"`
	HasOutput                       bool          `codec:",omitempty"` // it is detached, and produced output or values
}

// File is a file that is kept for an ended task.
type File struct {
	Index uint32 // the task's index, unless the file is in the task's own record
	Blob  string
	Size  int64
	Input bool `codec:",omitempty"` // an input, kept in case the task is run again; otherwise an output
}

// Content returns a reference to f's blob.
func (f File) Content() *tasks.Content { return &tasks.Content{Blob: f.Blob, Size: f.Size} }

// ForFiles returns the journal record that lists the files kept for a task of a block. If files is
// nil, writing the record deletes the list.
func ForFiles(id tasks.ID, files []File) journal.Record {
	if files == nil {
		return journal.Record{Kind: KindFiles, ID: id}
	}
	return journal.Record{Kind: KindFiles, ID: id, Value: Encode(files)}
}

// The values of Start.LastResult.
const (
	ResultDone    = "done"
	ResultFailed  = "failed"
	ResultRemoved = "was removed"
)
