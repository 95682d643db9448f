package blob

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// The packs of a snapshot (-image mine) take minutes to hash, and a job reads only a hundredth of
// them. Their readers verify each file against its own hash, so the functions in this file don't
// hash a pack. All other uses of a blob still do.

// KeepUnchecked keeps a blob for another Grace, like Renew, but doesn't verify its contents.
func (s *Store) KeepUnchecked(hash string) (size int64, err error) {
	f, size, err := s.OpenUnchecked(hash)
	if err != nil {
		return 0, err
	}
	f.Close()

	if err := s.Hold(hash); err != nil {
		return 0, err
	}
	time.AfterFunc(s.grace, func() { s.Release(hash) })
	return size, nil
}

// OpenUnchecked opens a blob like Get, but doesn't verify its contents.
func (s *Store) OpenUnchecked(hash string) (f *os.File, size int64, err error) {
	s.mu.Lock()
	e := s.blobs[hash]
	isUsable := e != nil && !e.staged && !e.damaged
	if isUsable {
		e.passed = true
	}
	s.mu.Unlock()
	if !isUsable {
		return nil, 0, notFound(hash)
	}

	f, err = os.Open(e.path)
	if os.IsNotExist(err) {
		s.drop(hash, e)
		return nil, 0, notFound(hash)
	}
	return f, e.size, err
}

// Adopt adds file to the store by hard-linking it, and accepts the given hash until the blob is
// first verified. The file must never change.
//
// If the file is on another file system, Adopt returns ErrNotFound, unless isTemporary is set. That
// flag says that no later agent will open this Store, so Adopt can keep the file open instead of
// linking it.
func (s *Store) Adopt(hash, file string, isTemporary bool) (size int64, err error) {
	if !tasks.IsHash(hash) {
		return 0, notFound(hash)
	}

	s.mu.Lock()
	s.lastN++
	e := &entry{path: filepath.Join(s.dir, hash+"-"+strconv.FormatUint(s.lastN, 10))}
	wasDamaged := s.damaged[hash]
	s.mu.Unlock()

	if wasDamaged { // this may be the damaged file, and an upload will reveal that
		return 0, notFound(hash)
	}

	err = os.Link(file, e.path)
	if err != nil && isTemporary {
		err = s.linkToOpenFile(file, e.path)
	}
	if err != nil {
		return 0, notFound(hash)
	}

	info, err := os.Stat(e.path)
	if err != nil || !info.Mode().IsRegular() {
		os.Remove(e.path)
		return 0, notFound(hash)
	}
	e.size = info.Size()

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed() {
		return 0, ErrClosed
	}

	if s.blobs[hash] != nil {
		s.removeLaterLocked(e.path)
		return e.size, nil
	}
	s.startGraceLocked(hash, e)
	s.addLocked(hash, e)
	return e.size, nil
}

// linkToOpenFile opens file, and creates a symbolic link to the open descriptor. The link works
// until the Store closes, even if the file is removed.
func (s *Store) linkToOpenFile(file, link string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}

	context.AfterFunc(s.ctx, func() { f.Close() })
	return os.Symlink(fmt.Sprintf("/proc/self/fd/%d", f.Fd()), link)
}

// AdoptLinked calls Adopt for the target of the symbolic link name, which a client has created in
// the Store's directory. A client that can do that has the agent's permissions.
func (s *Store) AdoptLinked(hash, name string, isTemporary bool) (size int64, err error) {
	file, err := os.Readlink(filepath.Join(s.dir, name))
	if err != nil {
		return 0, notFound(hash)
	}
	return s.Adopt(hash, file, isTemporary)
}

// TakeProgram stores a file of a snapshot (-image mine) like TakeCached, and marks its cache entry
// as budget.Program.
func (s *Store) TakeProgram(ctx context.Context, r io.Reader, limit int64) (hash string, size int64, err error) {
	return s.put(ctx, r, limit, &entry{verified: true, cached: true, holds: 1, kind: budget.Program})
}
