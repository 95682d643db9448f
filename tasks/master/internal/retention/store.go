package retention

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/uptime"
)

// Owner is implemented by the master, which manages the parts of an item's state that are outside
// the Store. Its methods may call the Store.
type Owner interface {
	// Retained is called when an ended item was added, and Removing before one is removed.
	Retained(*Item)
	Removing(*Item, tasks.Removal)

	// Overdue is called with the items whose standing has just become rules.Overdue.
	Overdue([]*Item)

	// IsLastRun reports whether the item is the most recent run of a schedule that is still active.
	IsLastRun(*Item) bool

	// OutputBytes returns the total size of all transcripts, and RemoveOutput removes one task's
	// transcript.
	OutputBytes() int64
	RemoveOutput(run, task tasks.ID)
	RemoveUnreadOutput(n int64, why tasks.RemovalReason) (freed int64)

	RemoveCheckpoints(job tasks.ID)

	// Producers yields the jobs and tasks whose files are used by a job that hasn't succeeded, or by
	// a job on another node.
	Producers(yield func(tasks.ID) bool)

	// Go runs a function in the background, unless the owner is closed. The context ends with the owner.
	Go(func(context.Context))
}

// Journal stores records. Writing a record without a value deletes it. Write must not block.
type Journal interface {
	Write(done func(error), rs ...journal.Record)
}

// Contents manages the stored files that items refer to. Its methods are described at
// master.Contents.
type Contents interface {
	Hold(*tasks.Content)
	Release(*tasks.Content)
	Discard(*tasks.Content)
}

// Config contains the dependencies of a Store. Only Versions and History may be nil.
type Config struct {
	Owner    Owner
	Journal  Journal
	Contents Contents
	Versions Versions
	Clock    *uptime.Clock
	History  *history.Log
}

// Store tracks one master's items and removes those that exceed the limits. The master's lock
// guards it.
type Store struct {
	cfg    Config
	limits rules.Limits

	byID  map[tasks.ID]*Item
	open  map[*Item]bool // the items of batches that haven't ended
	ended []*Item        // all other items, in the order in which they ended
	size  Size           // the total size of ended

	unreviewed     int   // items that have ended since the last review
	unclaimedBytes int64 // the size of rules.Unclaimed at the last review

	retried map[tasks.ID]*retriedJob // keyed by the id of each of the job's runs
	recipes
	delivered deliveries
	notes     map[tasks.ID]record.Note // by run
}

// New returns an empty Store. It ignores limits.RecordBytes, which the Store gets from the journal.
func New(cfg Config, limits rules.Limits) *Store {
	return &Store{
		cfg:     cfg,
		limits:  limits,
		byID:    map[tasks.ID]*Item{},
		retried: map[tasks.ID]*retriedJob{},
		recipes: newRecipes(),
		open:    map[*Item]bool{},
		notes:   map[tasks.ID]record.Note{},
	}
}

// Limits returns the present limits.
func (s *Store) Limits() rules.Limits {
	limits := s.limits
	limits.RecordBytes = math.MaxInt64
	if j, measured := s.cfg.Journal.(interface{ MaxRetainedBytes() int64 }); measured {
		limits.RecordBytes = j.MaxRetainedBytes()
	}
	return limits
}

// SetLimits replaces the limits, and removes what exceeds them.
func (s *Store) SetLimits(limits rules.Limits) {
	s.limits = limits
	s.Review()
}

// Size returns the size of the ended items.
func (s *Store) Size() Size { return s.size }

// Item returns an open or ended item, or nil.
func (s *Store) Item(id tasks.ID) *Item { return s.byID[id] }

// Items yields all open and ended items.
func (s *Store) Items() iter.Seq[*Item] { return maps.Values(s.byID) }

// Ended returns the ended items, the oldest first.
func (s *Store) Ended() []*Item { return slices.Clone(s.ended) }

// Open creates and returns the item for a batch that hasn't ended. Its bytes count in Usage at
// once, but no review removes the item until it is passed to Add.
func (s *Store) Open(run tasks.ID) *Item {
	s.byID[run] = &Item{ID: run, Blocks: []Block{}, Durable: true, hasClient: true}
	s.open[s.byID[run]] = true
	return s.byID[run]
}

// Discard undoes Open for a batch of which no task has run.
func (s *Store) Discard(e *Item) {
	delete(s.open, e)
	e.KeepInputs()
	e.EachFile(s.cfg.Contents.Release)

	delete(s.byID, e.ID)
	s.RemoveBlocks(e.Blocks)
}

// Restore adds an item that was read from the journal at startup. Call Sort after restoring the
// last item.
func (s *Store) Restore(e *Item) {
	s.cfg.Clock.Advance(e.EndedAt)
	s.insert(e, false)
}

// Sort orders the restored items by the time at which they ended.
func (s *Store) Sort() {
	slices.SortStableFunc(s.ended, func(a, b *Item) int { return cmp.Compare(a.EndedAt, b.EndedAt) })
}

// Charge adds n bytes to the size of an ended item.
func (s *Store) Charge(e *Item, n int64) {
	e.Bytes += n
	s.size.Bytes += n
}

// Size is the number of tasks and bytes in a set of items. A block counts as one task.
type Size struct {
	Tasks int
	Bytes int64
}

// itemsPerReview limits the average work done when an item ends. A review reads all items, so a
// Store with more items than this reviews only after several have ended.
const itemsPerReview = 256

// Add adds an item that has just ended. With hasClient, it is protected until Delivered is called.
func (s *Store) Add(e *Item, hasClient bool) {
	s.insert(e, hasClient)

	s.unreviewed++
	if s.unreviewed*itemsPerReview >= len(s.ended) {
		s.Review()
	}
}

func (s *Store) insert(e *Item, hasClient bool) {
	e.hasClient = hasClient
	e.clientLeftAt = e.EndedAt
	e.standing = rules.Protected
	e.recordBytes = e.Bytes
	e.EachFile(func(c *tasks.Content) { e.recordBytes -= c.Size })

	delete(s.open, e)
	s.byID[e.ID] = e
	s.ended = append(s.ended, e)
	s.size.Tasks += e.taskCount()
	s.size.Bytes += e.Bytes

	s.cfg.Owner.Retained(e)
	if j := s.retried[e.ID]; j != nil {
		j.ended = append(j.ended, e)
	}
}

// Delivered records that a client has received an item's results. From then on, that client
// protects the item only for as long as it may still fetch the files.
func (s *Store) Delivered(id tasks.ID) {
	if e := s.FindEnded(id); e != nil {
		e.hasClient = false
		e.isFetched = false
		e.clientLeftAt = s.cfg.Clock.Now()
	}
}

// FindEnded returns the item of an ended run, or nil.
func (s *Store) FindEnded(run tasks.ID) *Item {
	if e := s.byID[run]; !s.open[e] {
		return e
	}
	return nil
}

// AwaitsClient reports whether any results are being protected for a client that hasn't received
// them yet.
func (s *Store) AwaitsClient() bool {
	now := s.cfg.Clock.Now()
	isAwaited := func(e *Item) bool { return e.hasClient || s.factsOf(e, now).AwaitsFetch() }
	return len(s.open) > 0 || slices.ContainsFunc(s.ended, isAwaited)
}
