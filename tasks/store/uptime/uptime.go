// Package uptime provides a clock for measuring the age of stored records.
//
// A record that is kept for a day must not expire because NTP moves the wall clock, or because the
// host boots in 1970. So its age counts only the time during which an agent was running on its
// state directory. Each agent measures that time with the monotonic clock, and adds it to the total
// that the previous agent saved.
package uptime

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Journal is where a Clock saves its total running time. *journal.Journal implements it.
type Journal interface {
	Try(done func(error), rs ...journal.Record)
	Get(k journal.Kind, id tasks.ID) ([]byte, error)
}

const (
	// kindTotal is the kind of the journal record that contains the total. The master and the
	// worker use the kinds below 32 in the same journal.
	kindTotal journal.Kind = 32
	// version is the first byte of the record. It is followed by the total in nanoseconds, as 8
	// bytes.
	version     = 1
	recordBytes = 1 + 8
	// saveInterval bounds the time that is lost when the agent is killed.
	saveInterval = 10 * time.Minute
)

// totalID is the id of the record.
var totalID = tasks.ID{1}

// Clock shows how long the agents of a state directory have run in total. It never goes back. It
// is safe for concurrent use.
type Clock struct {
	journal Journal   // nil if the total is not saved; constant
	start   time.Time // with its monotonic reading; constant

	before atomic.Int64 // total when this agent started, in nanoseconds

	mu    sync.Mutex  // guards saver, and serializes Advance
	saver *time.Timer // nil if the total is not saved
}

// New returns a clock that starts at 0 and is not saved.
func New() *Clock { return &Clock{start: time.Now()} }

// Open returns a clock that continues from the total in a journal. It saves the total
// periodically until Close.
func Open(j Journal) (*Clock, error) {
	c := New()
	b, err := j.Get(kindTotal, totalID)
	switch {
	case errors.Is(err, journal.ErrNone):
	case err != nil:
		return nil, fmt.Errorf("journal: total uptime: %w", err)
	case len(b) != recordBytes || b[0] != version:
		// A later release wrote the record. Start at 0, and rely on Advance being called with the
		// times of the other records.
	default:
		c.before.Store(int64(binary.BigEndian.Uint64(b[1:])))
	}

	c.journal = j
	c.mu.Lock()
	defer c.mu.Unlock()
	c.saver = time.AfterFunc(saveInterval, c.saveRepeatedly)
	return c, nil
}

// Now returns how long this agent and its predecessors have run in total.
func (c *Clock) Now() time.Duration { return time.Duration(c.before.Load()) + time.Since(c.start) }

// Advance moves the clock forward to t if it is behind. Call it with the time of a stored record,
// which may be later than the last saved total.
func (c *Clock) Advance(t time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.before.Add(int64(max(0, t-c.Now())))
}

// Close saves the total. The journal must still be open.
func (c *Clock) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.saver != nil {
		c.saver.Stop()
		c.saver = nil
		c.save()
	}
}

func (c *Clock) saveRepeatedly() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.saver != nil {
		c.save()
		c.saver.Reset(saveInterval)
	}
}

// save stores the total. It ignores a full disk, because the next save stores the total again.
func (c *Clock) save() {
	b := binary.BigEndian.AppendUint64([]byte{version}, uint64(c.Now()))
	c.journal.Try(func(error) {}, journal.Record{Kind: kindTotal, ID: totalID, Value: b})
}
