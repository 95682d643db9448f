package dircache

import (
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// The entries of a fragile cache are valid only if the last agent closed it, and so left the file
// DIR/closed.
const closedName = "closed"

// reopen reports whether the entries on disk are valid, and makes them invalid for the next agent.
func (c *Cache) reopen() (isValid bool) {
	if !c.cfg.Fragile {
		return true
	}
	return os.Remove(filepath.Join(c.cfg.Dir, closedName)) == nil && fsutil.SyncDir(c.cfg.Dir) == nil
}

// markClosed makes the entries valid for the next agent, once they are on disk.
func (c *Cache) markClosed() {
	c.mu.Lock()
	hasEntries := len(c.entries) > 0
	c.mu.Unlock()

	if c.cfg.Fragile && hasEntries && syncFiles(c.cfg.Dir) == nil {
		os.WriteFile(filepath.Join(c.cfg.Dir, closedName), nil, 0o600) // without it, the entries start empty
	}
}
