package environment

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// maxAge is how long an entry stays without a use.
	maxAge = 30 * 24 * time.Hour
	// restTime is how long an entry stays after a use, whatever its size. Otherwise an environment that is
	// larger than the cache would be built again for each task of a run.
	restTime = time.Minute
)

// Clear removes what earlier agents have left half made, and the entries that are too old or too many.
func (c *Cache) Clear() {
	c.loaded.Do(c.load)

	dirs, _ := os.ReadDir(c.cfg.Root) // an error: there are none
	for _, d := range dirs {
		if strings.HasPrefix(d.Name(), trashPrefix) {
			c.removeDir(filepath.Join(c.cfg.Root, d.Name()))
		}
	}
	c.trim()
}

// Shrink removes unused entries until n bytes are freed, and returns the bytes that it has freed. It is for a full disk.
func (c *Cache) Shrink(n int64) (freed int64) {
	c.loaded.Do(c.load)
	return c.evict(func(_ *entry, freed, _ int64) bool { return freed < n })
}

// trim removes the unused entries that are too old, or above the size of the cache.
func (c *Cache) trim() {
	c.evict(func(e *entry, _, left int64) bool {
		idle := time.Since(e.used)
		return idle >= maxAge || left > c.cfg.MaxBytes && idle >= restTime
	})

	c.mu.Lock()
	defer c.mu.Unlock()
	c.planTrimLocked()
}

// planTrimLocked calls trim later if the cache is too large.
func (c *Cache) planTrimLocked() {
	if c.closed || c.trimming != nil || c.bytesLocked() <= c.cfg.MaxBytes {
		return
	}

	c.trimming = time.AfterFunc(restTime, func() {
		c.mu.Lock()
		defer c.mu.Unlock()

		c.trimming = nil
		if !c.closed {
			c.wg.Go(c.trim)
		}
	})
}

func (c *Cache) bytesLocked() (total int64) {
	for e := range c.allLocked {
		if e.state == ready {
			total += e.bytes
		}
	}
	return total
}

// evict removes unused entries, the least recently used first, while goes reports true. goes gets the bytes of
// the entries that go already, and of those that are left.
func (c *Cache) evict(goes func(e *entry, freed, left int64) bool) (freed int64) {
	c.mu.Lock()
	unused := slices.DeleteFunc(slices.Collect(c.allLocked), func(e *entry) bool { return e.state != ready || e.users > 0 })
	slices.SortFunc(unused, func(a, b *entry) int { return a.used.Compare(b.used) })

	total := c.bytesLocked()
	n := 0
	for ; n < len(unused) && goes(unused[n], freed, total-freed); n++ {
		unused[n].state = removing
		freed += unused[n].bytes
	}
	c.mu.Unlock()

	for _, e := range unused[:n] {
		c.remove(e)
	}
	return freed
}

// remove removes an entry in the state removing.
func (c *Cache) remove(e *entry) {
	trash := c.moveToTrash(e.dir)

	c.mu.Lock()
	c.forgetLocked(e)
	c.mu.Unlock()

	c.removeDir(trash)
}
