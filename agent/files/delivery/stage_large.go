package delivery

import (
	"io"
	"os"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// copyToDisk copies size bytes to a staged file. Every result is synced, so the disk starts writing
// at once.
func copyToDisk(to *os.File, from io.Reader, size int64) error {
	r := &growthReporter{from: from, disk: fsutil.Writeback{File: to}}
	defer r.disk.Finish(size)
	return filetree.CopyExactly(to, r, size)
}

// growthReporter is the source of a copy, which has written everything that it read before.
type growthReporter struct {
	from io.Reader
	disk fsutil.Writeback
	read int64
}

func (r *growthReporter) Read(p []byte) (int, error) {
	r.disk.Grow(r.read)

	n, err := r.from.Read(p)
	r.read += int64(n)
	return n, err
}
