package frozen

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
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
	// Every task lists all the packs, so there must be few of them. A very large system gets larger
	// packs rather than more.
	usualPackBytes = 128 << 20
	maxFullPacks   = 200

	// bestRatio is an optimistic compression ratio, which real programs don't reach.
	bestRatio = 5
	// spareBytes is how much space to leave free on the disk. On a small disk, 5% is left free
	// instead.
	spareBytes = 256 << 20
	// roomCheckBytes is how much is written between checks of the free space.
	roomCheckBytes = 16 << 20
)

func packBytesFor(found *survey.Survey) int64 { return max(usualPackBytes, found.Bytes()/maxFullPacks) }

// checkRoom returns ENOSPC if the new files can't fit even at bestRatio, so that a freeze fails
// before it reads anything.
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
	dir       sectionDir
	packBytes int64

	mu    sync.Mutex
	index *index
	open  *openPack // the pack being filled, or nil
}

// openPack is a pack that is still being written, and so has no hash yet.
type openPack struct {
	number   int
	file     *os.File
	buffered *bufio.Writer
	size     int64
}

func (w *packWriter) has(sum listing.Sum) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	_, isStored := w.index.Contents[sum]
	return isStored
}

// add appends a compressed content (a frame) to the open pack, unless a content with that sum is
// already stored.
func (w *packWriter) add(sum listing.Sum, frame io.Reader, isCatalog bool) error {
	full, err := w.write(sum, frame, isCatalog)
	if err != nil || full == nil {
		return err
	}
	return w.seal(full)
}

// write appends a frame to the open pack. If that fills the pack, it returns it for the caller to
// seal.
func (w *packWriter) write(sum listing.Sum, frame io.Reader, isCatalog bool) (full *openPack, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if _, isStored := w.index.Contents[sum]; isStored {
		return nil, nil
	}
	if err := w.openLocked(); err != nil {
		return nil, err
	}

	p := w.open
	at := p.size
	stored, err := io.Copy(p.buffered, frame)
	p.size += stored
	if err != nil {
		return nil, err
	}
	w.index.Contents[sum] = place{Pack: p.number, At: at, Stored: stored, IsCatalog: isCatalog}

	if at/roomCheckBytes != p.size/roomCheckBytes {
		if err := checkFree(string(w.dir), 0); err != nil {
			return nil, err
		}
	}
	if p.size < w.packBytes {
		return nil, nil
	}

	w.open = nil
	return p, nil
}

func (w *packWriter) openLocked() error {
	if w.open != nil {
		return nil
	}

	f, err := os.CreateTemp(string(w.dir), "pack-")
	if err != nil {
		return err
	}

	w.index.LastPack++
	w.open = &openPack{number: w.index.LastPack, file: f, buffered: bufio.NewWriterSize(f, 1<<20)}
	return nil
}

// seal finishes a pack, renames it to its hash and adds it to the index. It hashes without holding
// the lock, so that other readers can fill the next pack meanwhile.
func (w *packWriter) seal(p *openPack) error {
	defer p.file.Close()

	if err := p.buffered.Flush(); err != nil {
		return err
	}

	h := sha256.New()
	if _, err := io.Copy(h, io.NewSectionReader(p.file, 0, p.size)); err != nil {
		return err
	}

	pack := catalog.Pack{Hash: hex.EncodeToString(h.Sum(nil)), Size: p.size}
	if err := os.Rename(p.file.Name(), w.dir.file(pack.Hash)); err != nil {
		return err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.index.Packs[p.number] = pack
	return nil
}

// finish seals the last pack, and syncs all packs to disk. All calls to add must have returned.
func (w *packWriter) finish() error {
	if last := w.open; last != nil {
		w.open = nil
		if err := w.seal(last); err != nil {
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
	if w.open != nil {
		w.open.file.Close()
	}
}
