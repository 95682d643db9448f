package dircache

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const (
	// fewFiles is the size of the largest entry, in files, whose files are counted even if no loss
	// is suspected.
	fewFiles = 1000
	// After counting an entry's files, the cache waits countPause times as long as the count took
	// before it counts them again. This limits the cost for a stream of short tasks.
	countPause = 100
)

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func (c *Cache) isDeleted(e *entry) bool {
	return isMissing(e.marker()) || isMissing(filepath.Join(Kept(e.dir), c.cfg.Main))
}

// isIntact reports whether a held entry still has its files, as far as that is cheap to learn.
func (c *Cache) isIntact(e *entry) bool {
	if c.isDeleted(e) {
		return false
	}
	if c.cfg.Mutable {
		return true
	}

	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	default:
		return true // another caller counts or changes the files
	}

	began := time.Now()
	c.mu.Lock()
	want := e.size.files
	isDue := (e.suspect || want <= fewFiles) && !began.Before(e.nextCount)
	c.mu.Unlock()

	if !isDue {
		return true
	}
	if hasFewerFiles(Kept(e.dir), want) {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	e.suspect = false
	e.nextCount = began.Add(countPause * time.Since(began))
	return true
}

// hasFewerFiles reports whether there are certainly fewer than want entries below dir, at any
// depth.
func hasFewerFiles(dir string, want int64) bool {
	found := int64(-1) // dir does not count
	err := filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error {
		found++
		if err == nil && found >= want {
			return fs.SkipAll
		}
		return err
	})

	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return found < want
}

// refresh loads the cache if necessary, and removes what is left of unused entries that a user has
// deleted. It waits until the sizes of the unused entries are up to date.
func (c *Cache) refresh() {
	c.loaded.Do(c.load)

	var unused []*entry
	c.mu.Lock()
	for e := range c.allLocked {
		if e.isUnusedLocked() {
			unused = append(unused, e)
		}
	}
	c.mu.Unlock()

	for _, e := range unused {
		c.awaitCount(e)
		if c.isDeleted(e) {
			c.removeIfUnused(e)
		}
	}
}
