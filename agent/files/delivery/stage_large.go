package delivery

import (
	"context"
	"io"
	"os"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// copyToDisk copies size bytes to a staged file. Every result is synced, so the disk starts writing at once.
func copyToDisk(ctx context.Context, to *os.File, from io.Reader, size int64) error {
	disk := fsutil.Writeback{File: to}
	defer disk.Finish(size)

	// Copy in steps, to report the growth and to notice ctx. The last one also looks for surplus bytes.
	for done := int64(0); ctx.Err() == nil; {
		disk.Grow(done)
		n, err := filetree.CopyAtMost(to, from, min(fsutil.WritebackBytes, size+1-done))
		if done += n; err != nil {
			return err
		}
		if n < fsutil.WritebackBytes || done > size {
			return filetree.CheckSize(done, size)
		}
	}
	return context.Cause(ctx)
}
