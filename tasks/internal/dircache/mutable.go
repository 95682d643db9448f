package dircache

import (
	"os"
	"path/filepath"
	"time"
)

// noteChanges is called after each use of a mutable entry, and measures it again if that is due.
// During a stream of short uses, that happens only now and then.
func (c *Cache) noteChanges(e *entry) {
	c.mu.Lock()
	e.isUnmeasured = true
	isDue := !time.Now().Before(e.nextCount)
	c.mu.Unlock()

	if isDue {
		c.remeasure(e)
	}
}

// remeasure updates the size of a held, mutable entry, unless another holder does that now. It only
// checks whether the entry is empty, and leaves the slow count of its bytes to the background.
func (c *Cache) remeasure(e *entry) {
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	default:
		return
	}

	c.mu.Lock()
	e.isUnmeasured = false
	c.mu.Unlock()

	var files int64
	if hasContents(Kept(e.dir)) {
		files = 1
	}

	c.mu.Lock()
	e.size.files = files
	e.needsCount = true
	isClosed := c.closed
	starts := e.counted == nil
	if starts {
		e.counted = make(chan struct{})
	}
	if starts && !isClosed {
		c.wg.Go(func() {
			c.countBytes(e)
			c.trimSoon()
		})
	}
	c.mu.Unlock()

	if starts && isClosed { // nobody would wait for a goroutine
		c.countBytes(e)
	}
}

// countBytes walks a mutable entry and records its size, and repeats that if the entry was used meanwhile.
func (c *Cache) countBytes(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for e.needsCount {
		e.needsCount = false
		c.mu.Unlock()

		began := time.Now()
		bytes := c.usage(Kept(e.dir))

		c.mu.Lock()
		e.size.bytes = bytes
		e.nextCount = time.Now().Add(countPause * time.Since(began))
		s := e.size
		c.mu.Unlock()

		c.writeMarker(e, s) // if this fails, the next agent starts with the earlier size
		c.mu.Lock()
	}

	close(e.counted)
	e.counted = nil
}

// awaitCount waits until countBytes has finished with an entry that nobody holds.
func (c *Cache) awaitCount(e *entry) {
	c.mu.Lock()
	counted := e.counted
	c.mu.Unlock()

	if counted != nil {
		<-counted
	}
}

// hasContents reports whether one of the directories in dir is not empty.
func hasContents(dir string) bool {
	entries, _ := os.ReadDir(dir) // after an error, no task could use them either
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}

		f, err := os.Open(filepath.Join(dir, e.Name()) + "/.") // with the dot, opening a pipe fails and does not block
		if err != nil {
			continue
		}

		names, _ := f.Readdirnames(1)
		f.Close()
		if len(names) > 0 {
			return true
		}
	}
	return false
}
