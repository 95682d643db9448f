package blob

import (
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// MoveTo moves the blob's file to path, which must not exist, if that is better than copying it. It
// reports whether it did.
//
// It moves a blob that has no other user and hasn't been hashed on this node, which means a blob
// over 4 MiB that came straight from its sender. If the blob is to stay in the cache, MoveTo makes
// the cache's copy in the background. The caller may change the file at once: a copy that does not
// match the hash is stopped and dropped. MoveTo doesn't move a file that was passed on to other
// nodes, or one that came over a slow link and fits in the cache. If the disk has no space for a
// copy, MoveTo calls Surrender.
func (h *Held) MoveTo(path string) (bool, error) {
	s, e := h.s, h.e
	if e != nil && s.freeBytes(filepath.Dir(path)) < filetree.CopyBytes(h, e.size) {
		return h.Surrender(path)
	}
	return h.move(path, true)
}

// Surrender moves a downloaded blob that has no other user to path, which must not exist, and
// reports whether it did. The cache keeps no copy. So if the disk is too small for both the cached
// input and the task's copy, each task downloads the input again. A blob from Temp.Keep is
// hard-linked instead of moved.
func (h *Held) Surrender(path string) (bool, error) {
	if lent := h.lend(path); lent {
		return true, nil
	}
	return h.move(path, false)
}

// move implements MoveTo and Surrender. hasRoom says whether the disk has space for the cache's
// copy.
func (h *Held) move(path string, hasRoom bool) (bool, error) {
	if _, err := os.Lstat(path); err == nil {
		return false, &fs.PathError{Op: "move blob", Path: path, Err: fs.ErrExist}
	}

	s, e := h.s, h.e
	if e == nil {
		return false, nil
	}

	// Compared with a slow download, a copy is cheap, and the cache then keeps the blob even if the
	// caller changes its file.
	staysCached := hasRoom && (budget.RunKeeps(h.attempt) || e.diskBytes() <= s.budget.Limit())
	if staysCached && s.senders.isSlow(e.source) {
		return false, nil
	}

	from, err := os.Open(h.Name())
	if os.IsNotExist(err) { // a user has deleted it, but the open file can be copied
		return false, nil
	}
	if err != nil {
		return false, err
	}

	file, err := from.Stat()
	if err != nil {
		from.Close()
		return false, err
	}

	s.mu.Lock()
	isDownload := e.cached && e.source != ""
	hasOneUser := !e.passed && e.holds == 1
	mayLeave := !e.verified || e.isMovable || !hasRoom && isDownload
	moved := !s.closed() && hasOneUser && mayLeave && s.blobs[h.hash] == e
	copied := moved && staysCached
	if moved {
		s.dropLocked(h.hash, e)
		h.e = nil
	}
	if copied {
		t := s.addTransferLocked(h.hash, e.size, &entry{holds: 1, cached: true, verified: true, label: e.label}) // a Fetch of this blob waits for the copy
		t.isCopy = true
		source := &movedFile{ctx: s.ctx, f: from, size: e.size, marks: e.marks, modified: file.ModTime()}
		s.wg.Go(func() {
			defer from.Close()
			defer s.endTransfer(h.hash)
			if e := s.fill(h.hash, source, t); e != nil {
				h.releaseAfterRun(e)
			}
		})
	}
	s.mu.Unlock()

	if !copied {
		from.Close()
	}
	if !moved {
		return false, nil
	}

	if err := os.Rename(e.path, path); err != nil { // path is on another file system
		s.remove(e.path)
		return false, nil
	}
	return true, nil
}

// freeBytes returns the free space on dir's disk, or math.MaxInt64 if that is unknown.
func freeBytes(dir string) int64 {
	u, err := disk.Usage(dir)
	if err != nil || u.Total == 0 { // some file systems report no sizes
		return math.MaxInt64
	}
	return int64(min(u.Free, math.MaxInt64))
}
