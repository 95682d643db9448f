package frozen

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"os"
	"sync"
	"syscall"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/listing"
)

const (
	// Each task names all packs, so there must be few. Packs of very large systems grow.
	usualPackBytes = 128 << 20
	maxFullPacks   = 200

	// bestRatio is a compression that programs do not reach.
	bestRatio = 5
	// spareBytes stay free on the disk, or a 20th of a small one.
	spareBytes = 256 << 20
	// roomCheckBytes is how much is written between two looks at the disk.
	roomCheckBytes = 16 << 20
)

func packBytesFor(found *survey.Survey) int64 { return max(usualPackBytes, found.Bytes()/maxFullPacks) }

// checkRoom fails before anything is read if the new files cannot fit.
func checkRoom(dir string, updates map[int]*update) error {
	var newBytes int64
	for _, u := range updates {
		for _, f := range u.unread {
			if !f.mayBeStored {
				newBytes += f.size
			}
		}
	}

	if newBytes == 0 {
		return nil
	}
	return checkFree(dir, newBytes/bestRatio)
}

func checkFree(dir string, neededBytes int64) error {
	if u, err := disk.Usage(dir); err == nil && u.Total > 0 && u.Free < uint64(neededBytes)+min(spareBytes, u.Total/20) {
		return syscall.ENOSPC
	}
	return nil
}

// packWriter adds contents to new packs, and notes them in an index. It is safe for concurrent use.
type packWriter struct {
	dir       partDir
	packBytes int64

	mu    sync.Mutex
	index *index

	// These describe the open pack, whose number is index.LastPack.
	file     *os.File // nil: none
	buffered *bufio.Writer
	sum      hash.Hash
	size     int64
}

func (w *packWriter) has(sum listing.Sum) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	_, isStored := w.index.Contents[sum]
	return isStored
}

// add appends the frame of a content, unless that is stored.
func (w *packWriter) add(sum listing.Sum, frame io.Reader, isCatalog bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if _, isStored := w.index.Contents[sum]; isStored {
		return nil
	}
	if err := w.openLocked(); err != nil {
		return err
	}

	at := w.size
	stored, err := io.Copy(w.buffered, frame)
	w.size += stored
	if err != nil {
		return err
	}
	w.index.Contents[sum] = place{Pack: w.index.LastPack, At: at, Stored: stored, IsCatalog: isCatalog}

	if at/roomCheckBytes != w.size/roomCheckBytes {
		if err := checkFree(string(w.dir), 0); err != nil {
			return err
		}
	}
	if w.size >= w.packBytes {
		return w.closeLocked()
	}
	return nil
}

func (w *packWriter) openLocked() (err error) {
	if w.file != nil {
		return nil
	}
	if w.file, err = os.CreateTemp(string(w.dir), "pack-"); err != nil {
		return err
	}

	w.index.LastPack++
	w.sum = sha256.New()
	w.size = 0
	w.buffered = bufio.NewWriterSize(io.MultiWriter(w.file, w.sum), 1<<20)
	return nil
}

func (w *packWriter) closeLocked() error {
	f := w.file
	w.file = nil
	defer f.Close()

	if err := w.buffered.Flush(); err != nil {
		return err
	}

	pack := catalog.Pack{Hash: hex.EncodeToString(w.sum.Sum(nil)), Size: w.size}
	w.index.Packs[w.index.LastPack] = pack
	return os.Rename(f.Name(), w.dir.file(pack.Hash))
}

// finish closes the last pack, and has the disk store all.
func (w *packWriter) finish() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.file != nil {
		if err := w.closeLocked(); err != nil {
			return err
		}
	}

	var paths []string
	for _, pack := range w.index.Packs {
		paths = append(paths, w.dir.file(pack.Hash))
	}
	return fsutil.SyncAll(paths)
}

func (w *packWriter) abort() {
	if w.file != nil {
		w.file.Close()
	}
}
