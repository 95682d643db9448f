package content

import (
	"github.com/scagent/scagent/tasks/store/blob"
)

// Cache is the view of a Store that a worker uses to manage the inputs it prefetches.
type Cache struct {
	blob.Cache
	blob.Disk
	s *Store
}

// Cache returns the worker's view of this store.
func (s *Store) Cache() Cache { return Cache{s.Blobs.Cache, s.Blobs.Disk, s} }

// Has reports whether this node has the named content, as a blob, a block or a value held in a
// process.
func (c Cache) Has(name string) bool {
	_, isBlock := c.s.blocks.Get(name)
	return isBlock || c.s.InProcess.ProcessOf(name) != nil || c.s.Blobs.Has(name)
}

// Evict removes a blob or a block that is not in use.
func (c Cache) Evict(name string) {
	c.s.blocks.Drop(name)
	c.Cache.Evict(name)
}
