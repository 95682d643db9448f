package dircache

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/budget"
)

const trashPrefix = "trash-"

func isTrash(name string) bool { return strings.HasPrefix(name, trashPrefix) }

// Sweep removes the incomplete entries of earlier agents, and applies the budget to the others. An agent calls it
// in the background at its start.
func (c *Cache) Sweep() {
	c.loaded.Do(c.load)

	dirs, _ := os.ReadDir(c.cfg.Dir) // after an error, there is nothing to remove
	for _, d := range dirs {
		if isTrash(d.Name()) {
			c.removeDir(filepath.Join(c.cfg.Dir, d.Name()))
		}
	}
	c.cfg.Budget.Trim()
}

// Entries returns the entries that are ready. The Key of each is the name of its directory.
func (c *Cache) Entries() (entries []budget.Entry) {
	c.refresh()

	c.mu.Lock()
	defer c.mu.Unlock()

	for e := range c.allLocked {
		if e.state != ready {
			continue
		}
		entries = append(entries, budget.Entry{
			Kind:    c.cfg.Kind,
			Key:     e.name,
			Label:   e.label,
			Bytes:   e.size.bytes,
			LastUse: e.used,
			InUse:   e.users > 0,

			StaysUntil: e.staysUntil,
		})
	}
	return entries
}

// UnusedBytes returns the size of the entries that are not held.
func (c *Cache) UnusedBytes() (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for e := range c.allLocked {
		if e.isUnusedLocked() {
			bytes += e.size.bytes
		}
	}
	return bytes
}

// Remove removes an entry that Entries has returned, unless it is held.
func (c *Cache) Remove(name string) (freed int64) {
	c.mu.Lock()
	e := c.findLocked(name)
	c.mu.Unlock()

	if e == nil {
		return 0
	}
	return c.removeIfUnused(e)
}

func (c *Cache) removeIfUnused(e *entry) (freed int64) {
	c.mu.Lock()
	if !e.isUnusedLocked() {
		c.mu.Unlock()
		return 0
	}
	e.state = dropped
	freed = e.size.bytes
	c.mu.Unlock()

	c.remove(e)
	return freed
}

// trimSoon applies the budget in the background, so that the result of a task does not wait for a removal.
func (c *Cache) trimSoon() {
	if !c.cfg.Budget.Exceeded() {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.closed {
		c.wg.Go(c.cfg.Budget.Trim)
	}
}

// remove removes a dropped entry that has no users.
func (c *Cache) remove(e *entry) {
	c.awaitCount(e) // the count writes to the entry's path, which a new entry may reuse
	trash := c.moveToTrash(e)

	c.mu.Lock()
	c.forgetLocked(e)
	c.mu.Unlock()

	c.removeDir(trash)
}

// moveToTrash renames an entry's directory out of the way, so that a half-removed entry is never
// taken for a complete one. It returns the new path.
func (c *Cache) moveToTrash(e *entry) string {
	trash := filepath.Join(c.cfg.Dir, trashPrefix+rand.Text())
	if err := os.Rename(e.dir, trash); err != nil { // on a full disk, for example
		os.Remove(e.marker())
		c.removeDir(e.dir)
	}
	return trash
}

func (c *Cache) removeDir(dir string) {
	if err := c.cfg.RemoveAll(dir); err != nil {
		c.cfg.Logger.Warn("dircache: can't remove a directory", logs.Quoted("dir", dir), "err", err)
	}
}
