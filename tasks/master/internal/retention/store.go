package retention

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/uptime"
)

// Owner has the other state that belongs to items. Its methods may call the Store.
type Owner interface {
	// Retained is called when an ended item was added, and Removing before one is removed.
	Retained(*Item)
	Removing(*Item)

	// OutputBytes returns the size of all transcripts. RemoveOutput removes that of a task.
	OutputBytes() int64
	RemoveOutput(run, task tasks.ID)

	// Go runs a function in the background, unless the owner is closed. The context ends with the owner.
	Go(func(context.Context))
}

// Journal stores records, and removes those without a value. Write must not block.
type Journal interface {
	Write(done func(error), rs ...journal.Record)
}

// Contents has the files of items, see master.Contents.
type Contents interface {
	Hold(*tasks.Content)
	Release(*tasks.Content)
	Discard(*tasks.Content)
}

// Config has what a Store uses. Only History may be nil.
type Config struct {
	Owner    Owner
	Journal  Journal
	Contents Contents
	Clock    *uptime.Clock
	History  *history.Log
}

// Limits bound the items together. A block counts as one task.
type Limits struct {
	Age   time.Duration
	Tasks int
	Bytes int64
}

// Store has the items of one master.
type Store struct {
	cfg    Config
	limits Limits

	good, failed queue
	size         Size               // of both queues
	newest       *Item              // the item that was added last
	byID         map[tasks.ID]*Item // the items with files or blocks, and the protected ones

	retried map[tasks.ID]*retriedJob // by the id of each of its runs
	recipes
	open            map[*Item]bool // see Open
	delivered       deliveries
	deliveredValues deliveredValues
}

// New returns a Store without items.
func New(cfg Config, limits Limits) *Store {
	return &Store{
		cfg:     cfg,
		limits:  limits,
		byID:    map[tasks.ID]*Item{},
		retried: map[tasks.ID]*retriedJob{},
		recipes: newRecipes(),
		open:    map[*Item]bool{},
	}
}

// Limits returns the present limits.
func (s *Store) Limits() Limits { return s.limits }

// SetLimits replaces the limits, and removes what exceeds them.
func (s *Store) SetLimits(limits Limits) {
	s.limits = limits
	s.Expire()
}

// Size returns the size of the ended items.
func (s *Store) Size() Size { return s.size }

// Item returns an item that has files or blocks, or is protected. For others it returns nil.
func (s *Store) Item(id tasks.ID) *Item { return s.byID[id] }

// Items yields all items that Item finds.
func (s *Store) Items() iter.Seq[*Item] { return maps.Values(s.byID) }

// Ended returns the ended items, in the order in which a full disk removes them.
func (s *Store) Ended() []*Item { return slices.Concat(s.good.items, s.failed.items) }

// Open returns the item of a batch that has not ended. It does not count against the limits before Add.
func (s *Store) Open(run tasks.ID) *Item {
	s.byID[run] = &Item{ID: run, Blocks: []Block{}, Durable: true, protectedUntil: forever}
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

// Restore adds an item of an earlier start. Sort must follow the last one.
func (s *Store) Restore(e *Item) {
	s.cfg.Clock.Advance(e.EndedAt)
	e.protectedUntil = e.protection(e.EndedAt)
	s.insert(e)
}

// Sort orders restored items by their ends.
func (s *Store) Sort() {
	for _, q := range []*queue{&s.good, &s.failed} {
		slices.SortFunc(q.items, func(a, b *Item) int { return cmp.Compare(a.EndedAt, b.EndedAt) })
	}
}

// Charge adds n bytes to the size of an ended item.
func (s *Store) Charge(e *Item, n int64) {
	e.Bytes += n
	s.size.Bytes += n
	s.queueOf(e).Bytes += n
}

// queue has items in the order of their ends.
type queue struct {
	items []*Item
	Size
}

// Size has the number of tasks and the size of items. A block counts as one task.
type Size struct {
	Tasks       int
	Bytes       int64
	recordBytes int64 // the part of Bytes that is in the journal
}

func (t *Size) add(e *Item, sign int) {
	t.Tasks += sign * (len(e.Tasks) + len(e.Blocks))
	t.Bytes += int64(sign) * e.Bytes
	t.recordBytes += int64(sign) * e.recordBytes
}

// exceeds reports whether any of the figures is above its limit.
func (t *Size) exceeds(limit Size) bool {
	return t.Tasks > limit.Tasks || t.Bytes > limit.Bytes || t.recordBytes > limit.recordBytes
}

// Add adds an item that has just ended, and enforces the bounds. With hasClient, it is protected until Delivered is called.
func (s *Store) Add(e *Item, hasClient bool) {
	e.protectedUntil = e.protection(e.EndedAt)
	if hasClient {
		e.protectedUntil = forever
	}

	s.insert(e)
	s.Expire()
}

// queueOf returns the queue for an item.
func (s *Store) queueOf(e *Item) *queue {
	if e.HasFailed {
		return &s.failed
	}
	return &s.good
}

// insert adds an item without enforcing the bounds.
func (s *Store) insert(e *Item) {
	delete(s.open, e)
	e.recordBytes = e.Bytes
	e.EachFile(func(c *tasks.Content) { e.recordBytes -= c.Size })

	q := s.queueOf(e)
	q.items = append(q.items, e)
	q.add(e, 1)
	s.size.add(e, 1)
	s.newest = e
	s.cfg.Owner.Retained(e)
	if j := s.retried[e.ID]; j != nil {
		j.ended = append(j.ended, e)
	}
	if len(e.Files) > 0 || e.protectedUntil > 0 {
		s.byID[e.ID] = e
	}
}

// Delivered is called when a client has the results of an item. From then on, the item is protected
// only while a client may fetch its files.
func (s *Store) Delivered(id tasks.ID) {
	e := s.byID[id]
	if e == nil || e.Blocks != nil && e.EndedAt == 0 { // a batch that has not ended
		return
	}

	e.protectedUntil = e.protection(s.cfg.Clock.Now())
	if e.protectedUntil == 0 && e.Blocks == nil {
		delete(s.byID, id)
	}
}

// FindEnded returns the item of an ended run, or nil.
// Most retries are for recent runs, so it begins with the newest.
func (s *Store) FindEnded(run tasks.ID) *Item {
	if s.newest != nil && s.newest.ID == run {
		return s.newest
	}
	for _, q := range []*queue{&s.failed, &s.good} {
		for _, e := range slices.Backward(q.items) {
			if e.ID == run {
				return e
			}
		}
	}
	return nil
}

// AwaitsClient reports whether results are protected for a client that has not got them.
func (s *Store) AwaitsClient() bool {
	now := s.cfg.Clock.Now()
	for _, e := range s.byID {
		if e.protectedUntil > now {
			return true
		}
	}
	return false
}
