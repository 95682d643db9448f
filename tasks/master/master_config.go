package master

import (
	"context"
	"io"
	"log"
	"log/slog"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/holdings"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/tasks/wire"
)

// Links opens and finds the links to workers. *wire.Hub implements it.
type Links interface {
	Connect(ctx context.Context, node string) (*wire.Link, error)
}

// Config configures a Master. Start from DefaultConfig; New copies it.
type Config struct {
	Node  string // id of this node, the owner of the tasks
	Name  string // name of this node, for messages; may be empty
	Links Links

	// Announce tells a worker by gossip that this node is dialling it for a run. It must not block.
	// Default: it does nothing.
	Announce func(run tasks.ID, node string)

	// Contents stores the inputs and outputs that tasks refer to by hash. Default: NoContents.
	Contents Contents
	// Hints records which workers have which contents. Default: a private table.
	Hints *holdings.Table

	// HasBeenRead reports whether a task has read from the offered standard input with this name. Its
	// job then depends on its client. It may be nil.
	HasBeenRead func(offer string) bool

	// Failed reports whether the pool still lists a worker as failed. While it does, submissions
	// that would have targeted the worker report it as missing. It must not block. Default: it
	// returns true.
	Failed func(node string) bool
	// Neighbours returns a message about nearby hosts that aren't in the pool, or "". It is added to the
	// error when no worker matches. It must not block, and may be nil.
	Neighbours func() string

	// Lease is how long a worker must normally be silent before its tasks get further attempts
	// elsewhere. The required time grows with the age of an attempt, unless FixedLease is set.
	// FixedLease also disables the long leases of at-most-once tasks. Default: 3s.
	Lease      time.Duration
	FixedLease bool
	// Offline reports whether this host has no network. While it is offline, the silence of workers
	// doesn't count. It is called with the Master's lock held. Default: it returns false.
	Offline func() bool
	// Host is the id of another node on the same host, or empty. Answers from that node don't prove
	// that the network works.
	Host string
	// DocumentWait is how long a submission waits for the documents of members, which describe
	// their workers, if they haven't been fetched yet. Default: 2s.
	DocumentWait time.Duration

	// MaxQueued bounds the number of tasks in memory that have not ended. Submissions beyond it
	// fail with ErrFull, except for detached batches, whose tasks wait on disk. Default: 2,000,000.
	MaxQueued int
	// MaxKept and MaxKeptBytes bound the number of ended tasks in memory and the size of
	// their results. The oldest are removed first; those in the Journal are then read
	// from there. Default: 10,000 and 32 MiB.
	// Between garbage collections, the results can take twice MaxKeptBytes.
	MaxKept      int
	MaxKeptBytes int64

	// Journal stores tasks on disk, except for ephemeral tasks and batches that aren't durable.
	// Stored tasks continue after a restart, except in a batch that is neither detached nor
	// rejoinable. Default: none.
	//
	// Retain, MaxRetained and RetainBytes limit the age, number and size of ended tasks, as package
	// internal/retention/rules describes. Default: 24h, 100,000 and 10 GiB.
	Journal     Journal
	Retain      time.Duration
	MaxRetained int
	RetainBytes int64
	// Clock measures the age of ended tasks. Default: a clock that continues from the latest time
	// in the Journal.
	Clock *uptime.Clock
	// Grace is how long workers have after a restart to reconnect with their attempts.
	// Default: 30s.
	Grace time.Duration

	// FetchVersion downloads a copy of a checkpoint, whose hash is known, like Contents.Fetch.
	// earlier lists the hashes of other copies, whose chunks needn't be downloaded again. Default:
	// it fails.
	FetchVersion func(ctx context.Context, node string, c *tasks.Content, earlier []string) error

	// AskMounts returns why a worker cannot mount one of the directories. It returns the zero value if the worker can, or
	// does not answer. Default: no worker is asked.
	AskMounts func(ctx context.Context, node string, mounts []tasks.Mount) tasks.Mismatch

	// AskProjectPath returns why a worker can't provide a task's project at the path that the task
	// requires. Otherwise it behaves like AskMounts. Only dry runs call it. It may be nil.
	AskProjectPath func(ctx context.Context, node string, t *tasks.Task) tasks.Mismatch

	// DeferNew makes submissions wait for Resume, in the same way as they wait for workers. Until
	// then, the agent may have to give up its queue, which must not contain new submissions.
	DeferNew bool

	// MayBeCopy says that another host may be running the same journal, until Resume is called. Meanwhile, tasks
	// that aren't stored can run on this node's own worker, even with DeferNew.
	MayBeCopy bool

	// History records the events of all tasks for a checker. It may be nil.
	History *history.Log

	// Changed is called with each new state of a task, in order, unless the task is
	// ephemeral. It is called with the Master's lock held, so it must neither block nor
	// call the Master.
	Changed func(tasks.Result)

	// Jobs gives access to the jobs of any node. It may be nil if no job waits for a job on another
	// node, or uses another job's files.
	Jobs Jobs
	// ClaimRun is called when the schedule s is due. If the error is ErrRunsElsewhere, the schedule
	// skips this time. Without an error, release is called once the run is recorded, or has failed to
	// start. If ClaimRun is nil, the master starts every run.
	ClaimRun func(ctx context.Context, s *tasks.Submission, due Due) (release func(hasStarted bool), _ error)
	// ScheduleChanged is called when one of the Master.Schedules begins, is changed or ends. It is
	// called with the Master's lock held, so it must neither block nor call the Master. It may be nil.
	ScheduleChanged func()
	// TempFiles replaces lost temporary files. If it is nil, a task fails when one of its temporary
	// inputs is missing.
	TempFiles TempFiles
	// TravelTime returns extra time to allow for Jobs.State, based on how far away the job's owner
	// is. It may be nil.
	TravelTime func(job tasks.ID) time.Duration
	// WasRemoved reports whether a node was shut out of the pool. Its results are then not reused. It may be nil.
	WasRemoved func(node string) bool
	// Now returns the wall-clock time, which is used for scheduled starts and running times.
	// Default: time.Now.
	Now func() time.Time
	// RestoreZone corrects the zone of a stored schedule without tasks.Start.ExactZone, see calendar.RestoreZone.
	// Default: the stored zone applies.
	RestoreZone func(stored string, submitted time.Time) string

	Logger *log.Logger
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Lease:        3 * time.Second,
		DocumentWait: 2 * time.Second,
		MaxQueued:    2_000_000,
		MaxKept:      10_000,
		MaxKeptBytes: 32 << 20,
		Retain:       rules.DefaultAge,
		MaxRetained:  100_000,
		RetainBytes:  10 << 30,
		Grace:        30 * time.Second,
		Announce:     func(tasks.ID, string) {},
		Failed:       func(string) bool { return true },
		Contents:     NoContents{},
		FetchVersion: func(context.Context, string, *tasks.Content, []string) error { return errNoContents },
		Now:          func() time.Time { return time.Now().Round(0) },
		Changed:      func(tasks.Result) {},
		Logger:       log.New(io.Discard, "", 0),
	}
}
