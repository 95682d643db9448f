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
	"github.com/scagent/scagent/tasks/store/hints"
	"github.com/scagent/scagent/tasks/store/release"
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
	Name  string // of this node, for messages; may be empty
	Links Links

	// Announce tells a worker by gossip that this node dials it for a run. It must not block.
	// Default: it does nothing.
	Announce func(run tasks.ID, node string)

	// Contents stores the inputs and outputs that tasks name by hash. Default: NoContents.
	Contents Contents
	// Hints has the workers that hold these contents. Default: a table of its own.
	Hints *hints.Table

	// Failed reports whether the pool still lists a worker as failed. Submissions that would have reached it
	// name it as long as it does. It must not block. Default: it returns true.
	Failed func(node string) bool

	// Lease is the shortest silence of a worker before its tasks get further attempts. The silence grows with the age of
	// an attempt, unless FixedLease is set. FixedLease also rules out the long leases of at-most-once tasks. Default: 3s.
	Lease      time.Duration
	FixedLease bool
	// Offline reports whether this host has no network. The silence of workers does not count meanwhile. It is called with
	// the Master's lock held. Default: it returns false.
	Offline func() bool
	// Host is the id of another node on this host, or empty. Its answers do not show that the network works.
	Host string
	// ReachTimeout has no effect.
	//
	// Deprecated: tasks.Options.GiveUp and WaitWorkers limit how long a task waits for a
	// certain worker.
	ReachTimeout time.Duration
	// DocumentWait is how long a submission waits for documents of members that were not
	// fetched yet. Default: 2s.
	DocumentWait time.Duration

	// MaxQueued bounds the number of tasks that have not ended. Submissions beyond it
	// fail with ErrFull. Default: 2,000,000.
	MaxQueued int
	// MaxKept and MaxKeptBytes bound the number of ended tasks in memory and the size of
	// their results. The oldest are removed first; those in the Journal are then read
	// from there. Default: 10,000 and 32 MiB.
	// Between garbage collections, the results can take twice MaxKeptBytes.
	MaxKept      int
	MaxKeptBytes int64

	// Journal stores tasks on disk, except ephemeral ones and those of a batch that is not durable. Stored tasks
	// continue after a restart, except those of a batch that is not detached.
	// Retain, MaxRetained and RetainBytes bound the age, the number and the size of ended tasks; package
	// internal/retention/rules says how. Default: none; 24h, 100,000 and 10 GiB.
	Journal     Journal
	Retain      time.Duration
	MaxRetained int
	RetainBytes int64
	// Clock measures the age of ended tasks. Default: one that goes on from the latest time
	// in the Journal.
	Clock *uptime.Clock
	// Grace is how long workers have after a restart to reconnect with their attempts.
	// Default: 30s.
	Grace time.Duration

	// HashBlock returns a hash under which workers can fetch a block of -pipe as a blob. It is called with the Master's lock
	// held. It may be nil if Contents has no blocks.
	HashBlock func(name string) string

	// FetchVersion is Contents.Fetch for a copy of a checkpoint, whose hash is known. earlier has the hashes of other
	// copies, whose chunks need not travel. Default: it fails.
	FetchVersion func(ctx context.Context, node string, c *tasks.Content, earlier []string) error

	// AskMounts returns why a worker cannot mount one of the directories. It returns the zero value if the worker can, or
	// does not answer. Default: no worker is asked.
	AskMounts func(ctx context.Context, node string, mounts []tasks.Mount) tasks.Mismatch

	// AskProjectPath is AskMounts for a task that requires the path of its project. Only dry runs call it. It may be nil.
	AskProjectPath func(ctx context.Context, node string, t *tasks.Task) tasks.Mismatch

	// CheckNeed returns an error if another agent that may take over the Journal is too old for a job. It is called with
	// the Master's lock held, so it must not block. Default: it returns nil.
	CheckNeed func(release.Need) error

	// DeferNew makes submissions wait for Resume, as they wait for workers. The agent may have to give
	// its queue away until then, and they must not be in it.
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

	// Jobs may be nil if no job waits for one of another node, or takes files of another.
	Jobs Jobs
	// TempFiles may be nil. A task then fails if it misses a temporary file.
	TempFiles TempFiles
	// TravelTime returns what the distance of the owner of a job adds to the time limit of Jobs.State. It may be nil.
	TravelTime func(job tasks.ID) time.Duration
	// OwnerRelease returns the release of the present member that owns a job, or release.Any. It must not block, and may be nil.
	OwnerRelease func(job tasks.ID) release.Number
	// WasRemoved reports whether a node was shut out of the pool. Its results are then not reused. It may be nil.
	WasRemoved func(node string) bool
	// Now returns the time of the wall clock, for jobs that start at a time, and for running times. Default: time.Now.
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
		CheckNeed:    func(release.Need) error { return nil },
		Now:          func() time.Time { return time.Now().Round(0) },
		Changed:      func(tasks.Result) {},
		Logger:       log.New(io.Discard, "", 0),
	}
}
