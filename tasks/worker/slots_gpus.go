package worker

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// cards tracks the graphics cards behind a worker's units of tasks.GPU. Several units may share a card. The maps are
// keyed by the name of a card. Worker.mu guards the struct.
type cards struct {
	names       []string             // Config.GPUCards
	taken       map[string]int       // how many of its units attempts hold
	releasedAt  map[string]time.Time // when an attempt last released one of its units
	othersBytes map[string]uint64    // the memory that other programs use on it
}

func newCards(names []string) cards {
	return cards{
		names:       names,
		taken:       map[string]int{},
		releasedAt:  map[string]time.Time{},
		othersBytes: map[string]uint64{},
	}
}

// of returns the name of the card behind a unit.
func (c *cards) of(unit int) string {
	if unit < len(c.names) {
		return c.names[unit]
	}
	return strconv.Itoa(unit)
}

// take chooses n of the free units for one attempt, and returns them in ascending order. It prefers a card that the
// attempt doesn't have yet, then the card with the fewest units taken, and then the card that other programs use least.
// It modifies free.
func (c *cards) take(free []int, n int) []int {
	own := map[string]int{}
	better := func(a, b int) int {
		x, y := c.of(a), c.of(b)
		return cmp.Or(
			cmp.Compare(own[x], own[y]),
			cmp.Compare(c.taken[x], c.taken[y]),
			cmp.Compare(c.othersBytes[x], c.othersBytes[y]),
		)
	}

	var chosen []int
	for range n {
		best := slices.MinFunc(free, better)
		free = slices.DeleteFunc(free, func(unit int) bool { return unit == best })
		chosen = append(chosen, best)
		own[c.of(best)]++
		c.taken[c.of(best)]++
	}

	slices.Sort(chosen)
	return chosen
}

// release records that a GPU unit chosen by take is free again.
func (c *cards) release(unit int) {
	c.taken[c.of(unit)]--
	c.releasedAt[c.of(unit)] = time.Now()
}

// heldBy returns the names of the cards in a share, separated by commas. The share may be nil.
func (c *cards) heldBy(s *share) string {
	if s == nil {
		return ""
	}

	var names []string
	for _, k := range s.units {
		if k.name == tasks.GPU && !slices.Contains(names, c.of(k.number)) {
			names = append(names, c.of(k.number))
		}
	}
	return strings.Join(names, ",")
}

// SetGPUMemory tells the worker how much memory is in use on the cards of Config.GPUCards, according to a measurement
// that began at the given time. A missing card counts as empty.
//
// A card that an attempt has held since that time keeps its previous value. The measurement includes the attempt's own
// memory, so the card would still look full to the task that starts right after the attempt.
func (w *Worker) SetGPUMemory(usedBytes map[string]uint64, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	c := &w.resources.cards
	for _, card := range c.names {
		if c.taken[card] == 0 && c.releasedAt[card].Before(began) {
			c.othersBytes[card] = usedBytes[card]
		}
	}
}

// BusyGPUs returns how many units of tasks.GPU the running attempts hold.
func (w *Worker) BusyGPUs() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return int(w.resources.used[tasks.GPU])
}
