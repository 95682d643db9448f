package worker

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

var (
	errSpoolLimit = errors.New("the output exceeds the limit of a spool")
	errSpoolRoom  = errors.New("the disk has too little free space")
	errSpoolGone  = errors.New("the spool was removed")
)

const ampleSpoolBytes = 2 << 30

// blockBuffers are the buffers for blocks that are being written.
var blockBuffers = sync.Pool{New: func() any { return new([]byte) }}

// spool is a file with the output of an attempt from offset 0 on, in blocks (output_spoolblock.go). The first block creates the
// file. It is open only during a call, because thousands of outcomes may wait for a master.
type spool struct {
	dir  *spoolDir // constant
	name string    // constant

	// mu guards the fields below. It is held over I/O, so callers hold neither Worker.mu nor output.mu.
	mu      sync.Mutex
	size    int64 // the total size of the complete blocks in the file
	removed bool
	cursor  blockStart // the start of the block that was read last
}

// blockStart is where a block begins, in the file and in the output.
type blockStart struct {
	position int64
	offset   uint64
}

func newSpool(dir *spoolDir) *spool { return &spool{dir: dir, name: rand.Text()} }

func (sp *spool) path() string { return filepath.Join(sp.dir.path, sp.name) }

// append adds a block. After an error the earlier blocks stay readable, and the caller must add no more.
func (sp *spool) append(pieces []piece) error {
	buffer := blockBuffers.Get().(*[]byte)
	defer blockBuffers.Put(buffer)

	// The master compresses the output anyway, so compress here only if disk space may run out.
	var block []byte
	hasAmpleRoom := sp.dir.hasRoom(ampleSpoolBytes)
	if hasAmpleRoom {
		block = encodePlainBlock(*buffer, pieces)
		*buffer = block
	} else {
		block = encodeBlock(pieces)
	}

	size := int64(len(block))
	hasRoom := hasAmpleRoom || sp.dir.hasRoom(size)

	sp.mu.Lock()
	defer sp.mu.Unlock()

	switch {
	case sp.removed:
		return errSpoolGone
	case pieces[0].offset >= sp.dir.maxBytes:
		return errSpoolLimit
	case !hasRoom:
		return errSpoolRoom
	}

	if err := os.MkdirAll(sp.dir.path, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(sp.path(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}

	_, err = f.WriteAt(block, sp.size)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}

	sp.size += size
	sp.dir.usedBytes.Add(size)
	return nil
}

// read returns the pieces of the block that contains the given offset of the output.
func (sp *spool) read(offset uint64) ([]piece, error) {
	if sp == nil {
		return nil, errSpoolGone
	}
	sp.mu.Lock()
	defer sp.mu.Unlock()

	f, err := os.Open(sp.path())
	if err != nil {
		return nil, err
	}
	defer f.Close()

	if offset < sp.cursor.offset {
		sp.cursor = blockStart{}
	}

	for {
		h, err := readBlockHeader(f, sp.cursor)
		if err != nil {
			return nil, err
		}
		if offset < h.next.offset {
			return h.readPieces(f)
		}
		sp.cursor = h.next
	}
}

// sync writes the file to the disk. It ignores errors, because read detects their effects.
func (sp *spool) sync() {
	sp.mu.Lock()
	defer sp.mu.Unlock()

	f, err := os.OpenFile(sp.path(), os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()

	f.Sync()
	fsutil.SyncDir(sp.dir.path)
}

// remove removes the file in the background, so the caller may hold any lock.
func (sp *spool) remove() {
	if sp == nil {
		return
	}

	sp.dir.removals.Go(func() {
		sp.mu.Lock()
		defer sp.mu.Unlock()

		sp.removed = true
		os.Remove(sp.path()) // after an error, the next start tries again
		sp.dir.usedBytes.Add(-sp.size)
	})
}
