package rootfs

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// The names in the directory of the cache.
const (
	tmpPrefix = "tmp-"
	rootName  = "root"
	sizeName  = "size"
)

// stampInterval is the precision of the time of the last use on the disk.
const stampInterval = time.Minute

// Trim removes the garbage of earlier agents, and the unused images that are too old or do not fit. A worker
// calls it in the background at its start, and then from time to time.
func (c *Cache) Trim() {
	c.load.Do(c.scan)

	c.mu.Lock()
	c.discardOldLocked()
	c.mu.Unlock()

	c.removeGarbage()
}

// Evict removes all unused images, because the disk is full. It reports whether it has removed any.
func (c *Cache) Evict() bool {
	c.load.Do(c.scan)

	c.mu.Lock()
	before := len(c.images)
	for key := range c.images {
		if c.isUnusedLocked(key) {
			c.discardLocked(key)
		}
	}
	evicted := len(c.images) < before
	c.mu.Unlock()

	c.removeGarbage()
	return evicted
}

// scan reads what earlier agents have left in the directory.
func (c *Cache) scan() {
	entries, _ := os.ReadDir(c.cfg.Dir) // an error: there are no images

	c.mu.Lock()
	defer c.mu.Unlock()

	for _, e := range entries {
		name := e.Name()
		if strings.HasPrefix(name, tmpPrefix) {
			c.garbage = append(c.garbage, c.dir(name))
			continue
		}

		img, err := readImage(c.dir(name))
		if err != nil {
			c.discardLocked(name)
			continue
		}
		c.images[name] = img
	}
}

func readImage(dir string) (*image, error) {
	path := filepath.Join(dir, sizeName)
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}

	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	bytes, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return nil, err
	}
	return &image{bytes: bytes, used: st.ModTime(), stamped: st.ModTime()}, nil
}

// touchLocked records a use of an image.
func (c *Cache) touchLocked(key string, img *image) {
	img.used = time.Now()
	if img.used.Sub(img.stamped) < stampInterval {
		return
	}

	img.stamped = img.used
	os.Chtimes(filepath.Join(c.dir(key), sizeName), img.used, img.used) // an error: the next agent evicts it earlier
}

func (c *Cache) isUnusedLocked(key string) bool {
	return c.images[key].users == 0 && c.unpackings[key] == nil
}

// discardOldLocked discards the unused images that are too old or do not fit, and reports whether there is garbage.
func (c *Cache) discardOldLocked() bool {
	var total int64
	for _, img := range c.images {
		total += img.bytes
	}

	keys := slices.SortedFunc(maps.Keys(c.images), func(a, b string) int {
		return c.images[a].used.Compare(c.images[b].used)
	})

	for n, key := range keys {
		img := c.images[key]
		tooOld := time.Since(img.used) > c.cfg.MaxAge

		// The newest image stays, or one that is larger than the cache would be unpacked for each task.
		tooMuch := total > c.cfg.MaxBytes && n < len(keys)-1

		if (tooOld || tooMuch) && c.isUnusedLocked(key) {
			total -= img.bytes
			c.discardLocked(key)
		}
	}
	return len(c.garbage) > 0
}

// discardLocked turns an image into garbage.
func (c *Cache) discardLocked(key string) {
	delete(c.images, key)

	tmp := c.tmpDir()
	err := os.Rename(c.dir(key), tmp)
	switch {
	case err == nil:
		c.garbage = append(c.garbage, tmp)
	case !errors.Is(err, fs.ErrNotExist):
		// A full disk may have no room for the new name. Without its size the image does not count either.
		os.Remove(filepath.Join(c.dir(key), sizeName))
		c.remove(c.dir(key))
	}
}

func (c *Cache) removeGarbage() {
	c.mu.Lock()
	garbage := c.garbage
	c.garbage = nil
	c.mu.Unlock()

	if len(garbage) == 0 {
		return
	}

	fsutil.SyncDir(c.cfg.Dir) // after a power failure, an image that has lost files must not have its old name
	for _, dir := range garbage {
		c.remove(dir)
	}
}

func (c *Cache) remove(dir string) {
	if err := workdir.RemoveAll(dir); err != nil {
		c.cfg.Logger.Warn("worker: the files of an image are not removed", "dir", dir, "err", err)
	}
}

func (c *Cache) tmpDir() string { return c.dir(tmpPrefix + rand.Text()) }
