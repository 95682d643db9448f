package dircache

import (
	"os"
	"path/filepath"
	"time"
)

// noteChanges follows each use of a mutable entry. A stream of short uses is measured only now and then.
func (c *Cache) noteChanges(e *entry) {
	c.mu.Lock()
	e.isUnmeasured = true
	isDue := !time.Now().Before(e.nextCount)
	c.mu.Unlock()

	if isDue {
		c.remeasure(e)
	}
}

// remeasure updates the size of a held, mutable entry, unless another holder does that now.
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

	began := time.Now()
	s := size{bytes: Usage(Kept(e.dir))}
	if hasContents(Kept(e.dir)) {
		s.files = 1
	}
	c.record(e, s) // an error: the next agent begins with the earlier size

	c.mu.Lock()
	defer c.mu.Unlock()
	e.nextCount = time.Now().Add(countPause * time.Since(began))
}

// hasContents reports whether one of the directories in dir is not empty.
func hasContents(dir string) bool {
	entries, _ := os.ReadDir(dir) // an error: no task can use them either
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
