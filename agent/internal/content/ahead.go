package content

import (
	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/block"
	"github.com/scagent/scagent/tasks/store/inprocess"
)

// Cache is the view of a Store that a worker uses to manage the inputs it prefetches.
type Cache struct {
	*blob.Store
	Dir string

	blocks *block.Store
	values *inprocess.Table
}

// Cache returns the worker's view of this store. dir is the directory that contains the blobs.
func (s *Store) Cache(dir string) Cache { return Cache{s.Blobs, dir, &s.blocks, s.InProcess} }

// Has reports whether this node has the named content, as a blob, a block or a value held in a
// process.
func (c Cache) Has(name string) bool {
	_, isBlock := c.blocks.Get(name)
	return isBlock || c.values.ProcessOf(name) != nil || c.Store.Has(name)
}

// Evict removes a blob or a block that is not in use.
func (c Cache) Evict(name string) {
	c.blocks.Drop(name)
	c.Store.Evict(name)
}

// FreeBytes returns the free space of the disk, or 0 if it is unknown.
func (c Cache) FreeBytes() int64 {
	u, err := disk.Usage(c.Dir)
	if err != nil {
		return 0
	}
	return int64(u.Free)
}
