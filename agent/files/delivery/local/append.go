package local

import (
	"bytes"
	"errors"
	"io"
	"os"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxAdditionBytes limits how much a task can append to a file. The data is written in a single
// call, so that another program's output can't end up in the middle of it.
const maxAdditionBytes = 256 << 20

// extends reports whether f consists of the sent file's contents followed by more bytes, at most
// maxAdditionBytes.
func (f *File) extends(sent *filetree.Former) bool {
	if sent == nil || sent.Sum == "" || !sent.Mode.IsRegular() || !f.Mode().IsRegular() {
		return false
	}

	added := f.Size() - sent.Size
	return added > 0 && added <= maxAdditionBytes && f.sumOfFirst(sent.Size) == sent.Sum
}

// Append appends to the local file the bytes that the task added to its copy, unless an earlier
// delivery has done so. The bytes are synced to disk before it returns.
func (c *Comparison) Append() error {
	task := c.Delivery.Task
	earlier, hasBegun := c.Ledger.Addition(task, c.Path)
	if earlier.IsDone {
		return nil
	}

	added, err := c.Arriving.readFrom(c.Sent.Size, c.Arriving.Size()-c.Sent.Size)
	if err != nil {
		return err
	}

	// A kill or a full disk may have cut an earlier append short.
	written := 0
	if hasBegun && earlier.Written <= len(added) {
		written = earlier.Written + c.Present.countWritten(earlier.Offset, added[earlier.Written:])
	}

	if written < len(added) {
		if err := c.Ledger.RecordAddition(task, c.Path, ledger.Addition{Offset: c.Present.Size(), Written: written}); err != nil {
			return err
		}
		if err := c.Present.append(added[written:]); err != nil {
			return err
		}
	}

	if err := ledger.SyncFiles([]string{c.Path}); err != nil {
		return err
	}
	return c.Ledger.RecordAddition(task, c.Path, ledger.Addition{IsDone: true})
}

// readFrom returns at most n bytes of f.
func (f *File) readFrom(offset, n int64) ([]byte, error) {
	content, err := f.open(os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return io.ReadAll(io.NewSectionReader(content, offset, n))
}

// countWritten returns how many leading bytes of added an interrupted append has already written to
// f. It searches from offset onward, because other programs may have appended their own data first.
func (f *File) countWritten(offset int64, added []byte) (n int) {
	const maxWrittenMeanwhile = 16 << 20
	const certainBytes = 64 // a shorter match could be the start of another program's line

	found, _ := f.readFrom(offset, int64(len(added))+maxWrittenMeanwhile) // if this fails, so does the append
	switch {
	case bytes.Contains(found, added):
		return len(added)
	case bytes.HasPrefix(added, found):
		return len(found)
	}

	begin := bytes.Index(found, added[:min(len(added), certainBytes)])
	for begin >= 0 && begin+n < len(found) && found[begin+n] == added[n] {
		n++
	}
	return n
}

func (f *File) append(added []byte) error {
	log, err := f.open(os.O_WRONLY | os.O_APPEND)
	if err != nil {
		return err
	}

	_, err = log.Write(added)
	return errors.Join(err, log.Close())
}
