package laidout

import (
	"os"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
)

// release ends one of a job's holds on its directories. After the last one, the directories become
// unused, and any that exceed the cache's limits are removed.
func (c *Cache) release(job Job) {
	c.mu.Lock()
	c.holds[job]--
	if c.holds[job] > 0 {
		c.mu.Unlock()
		return
	}
	delete(c.holds, job)
	surplus := c.surplusLocked()
	watches := c.detachSmallLocked(job)
	c.mu.Unlock()

	for _, release := range watches {
		release()
	}
	for _, name := range surplus {
		c.Remove(name)
	}
	c.cfg.Budget.Trim()
}

// detachSmallLocked stops watching a job's small directories, which were worth watching only while
// the job ran, because a worker can watch only a few directories. The caller must call the returned
// functions.
func (c *Cache) detachSmallLocked(job Job) (releases []func()) {
	for _, d := range c.dirs {
		if d.use.isIdle && d.use.job == job && len(d.has) < MinWatchedEntries {
			releases = append(releases, d.snapshot.Detach())
		}
	}
	return releases
}

// surplusLocked returns the names of the unused directories to remove: the ones that aren't worth
// keeping, and the oldest ones beyond the limits.
func (c *Cache) surplusLocked() (names []string) {
	dirs, entries := 0, 0
	for _, d := range slices.Backward(c.dirs) {
		if !c.isUnusedLocked(d) {
			continue
		}

		if c.isUselessLocked(d) || dirs == maxUnusedDirs || entries+len(d.has) > maxUnusedEntries {
			names = append(names, d.name)
			continue
		}
		dirs++
		entries += len(d.has)
	}
	return names
}

func (c *Cache) isUselessLocked(d *Dir) bool {
	return d.use.weight < minWeight || c.misses[d.use.job] > 0
}

func (c *Cache) isUnusedLocked(d *Dir) bool { return d.use.isIdle && c.holds[d.use.job] == 0 }

// Entries implements budget.Cache. It reports the start of a directory's last attempt as its last
// use, so that the directory is evicted before the contents from which it can be rebuilt.
func (c *Cache) Entries() (entries []budget.Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, d := range c.dirs {
		entries = append(entries, budget.Entry{
			Kind:    budget.Directory,
			Key:     d.name,
			Label:   d.use.label,
			Bytes:   d.use.weight,
			LastUse: d.use.takenAt.Add(-time.Nanosecond), // earlier even if the clock hasn't ticked since
			InUse:   !c.isUnusedLocked(d),
		})
	}
	return entries
}

// UnusedBytes implements budget.Cache.
func (c *Cache) UnusedBytes() (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, d := range c.dirs {
		if c.isUnusedLocked(d) {
			bytes += d.use.weight
		}
	}
	return bytes
}

// Remove implements budget.Cache.
func (c *Cache) Remove(name string) (freed int64) {
	c.mu.Lock()
	i := slices.IndexFunc(c.dirs, func(d *Dir) bool { return d.name == name && c.isUnusedLocked(d) })
	if i < 0 {
		c.mu.Unlock()
		return 0
	}
	d := c.dirs[i]
	c.forgetLocked(d)
	isUseless := c.isUselessLocked(d)
	c.mu.Unlock()

	if !isUseless {
		d.noteFallback(fallback.DirNoSpace, nil)
	}
	d.snapshot.Close()
	c.removeFiles(d)
	return d.use.weight
}

// removeFiles deletes an idle directory from the disk. It ignores errors, because anything left is
// removed along with Config.Dir.
func (c *Cache) removeFiles(d *Dir) {
	root, err := os.OpenRoot(c.cfg.Dir)
	if err != nil {
		return
	}
	defer root.Close()

	c.cfg.Remove(root, d.name)
}
