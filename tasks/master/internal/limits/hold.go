package limits

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// Hold represents one attempt's use of all the limits of its job, from Table.Take until Release.
type Hold struct {
	table    *Table
	counters []*counter

	isRunning  bool
	isStarting bool
	starts     []tasks.ID // set by Started, one per counter; zero for a name without a rate
}

// Take returns a Hold that counts an attempt as running and as about to start. It doesn't check
// whether the limits have capacity.
func (tb *Table) Take(limits []tasks.Limit) *Hold {
	h := &Hold{table: tb}
	for _, limit := range limits {
		c := tb.counterOf(limit.Name)
		c.remember(limit)

		if !slices.Contains(h.counters, c) {
			c.holds++
			h.counters = append(h.counters, c)
		}
	}

	h.SetRunning(true)
	h.SetStarting(true)
	return h
}

// SetRunning sets whether h counts against concurrency limits, which are the limits without a
// duration.
func (h *Hold) SetRunning(is bool) {
	change := toggle(&h.isRunning, is)
	for _, c := range h.counters {
		c.running += change
		h.table.touch(c)
	}
}

// SetStarting sets whether the attempt counts against rate limits as about to start. It also
// removes any start that Started recorded prematurely.
func (h *Hold) SetStarting(is bool) {
	for i, id := range h.starts {
		if !id.IsZero() {
			h.counters[i].removeStart(id, h.table.host)
		}
	}
	h.starts = nil

	change := toggle(&h.isStarting, is)
	for _, c := range h.counters {
		c.starting += change
		h.table.touch(c)
	}
}

// toggle sets *flag to the given value. It returns 1 if that turned the flag on, -1 if it turned it
// off, and 0 if nothing changed.
func toggle(flag *bool, to bool) int {
	was := *flag
	*flag = to

	switch {
	case was == to:
		return 0
	case to:
		return 1
	}
	return -1
}

// IsStarting reports whether the attempt counts as about to start.
func (h *Hold) IsStarting() bool { return h.isStarting }

// Window returns the longest period among the rate limits that h counts against, or 0 if there are
// none.
func (h *Hold) Window() (longest time.Duration) {
	for _, c := range h.counters {
		longest = max(longest, c.window)
	}
	return longest
}

// Started records that the attempt has started by now. It has no effect unless IsStarting is true.
func (h *Hold) Started() {
	if !h.isStarting {
		return
	}
	h.SetStarting(false)

	now := time.Now()
	h.starts = make([]tasks.ID, len(h.counters))
	for i, c := range h.counters {
		if c.window > 0 {
			h.starts[i] = h.table.host.Store(Start{Rate: tasks.Limit{Name: c.name, N: c.most, Per: c.window}, At: now})
			c.addStart(storedStart{now, h.starts[i]})
		}
	}
}

// Release stops counting h against its limits. A start that it recorded still counts until it
// expires. Release must be called exactly once.
func (h *Hold) Release() {
	h.starts = nil
	h.SetRunning(false)
	h.SetStarting(false)

	for _, c := range h.counters {
		c.holds--
	}
}

// Restore adds a start that the Host stored before a restart.
func (tb *Table) Restore(id tasks.ID, s Start) {
	c := tb.counterOf(s.Rate.Name)
	c.remember(s.Rate)
	c.addStart(storedStart{s.At, id})
}
