package content

import (
	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks/store/blob"
)

// Cache is the cache of a store in a directory, as a worker needs it for the inputs that it fetches ahead.
type Cache struct {
	*blob.Store
	Dir string
}

// FreeBytes returns the free space of the disk, or 0 if it is unknown.
func (c Cache) FreeBytes() int64 {
	u, err := disk.Usage(c.Dir)
	if err != nil {
		return 0
	}
	return int64(u.Free)
}
