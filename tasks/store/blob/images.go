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

// Images stores the layers of images, and the packs and files of snapshots (-image mine).
//
// The packs of a snapshot take minutes to hash, and a job reads only a hundredth of them. Their
// readers verify each file against its own hash, so the methods for packs don't hash them. All other
// uses of a blob still do.
type Images struct{ s *Store }

// PutLayer stores a blob that later submissions may use again. The blob is kept for Grace, and
// after that for as long as the cache has space, like a fetched blob.
func (i Images) PutLayer(ctx context.Context, r io.Reader, limit int64) (hash string, size int64, err error) {
	hash, size, err = i.s.put(ctx, r, limit, newEntry(Cached))
	if err == nil {
		time.AfterFunc(i.s.grace, func() { i.s.Release(hash) })
	}
	return hash, size, err
}

// RenewLayer keeps a blob for another Grace, for a caller that is about to use it in a task. It
// returns the same errors as Store.Get.
func (i Images) RenewLayer(hash string) (size int64, err error) { return i.renew(hash, i.s.Get) }

// RenewPack is like RenewLayer, but doesn't verify the contents.
func (i Images) RenewPack(hash string) (size int64, err error) { return i.renew(hash, i.OpenPack) }

func (i Images) renew(hash string, open func(string) (*os.File, int64, error)) (size int64, err error) {
	f, size, err := open(hash)
	if err != nil {
		return 0, err
	}
	f.Close()

	if err := i.s.Hold(hash); err != nil {
		return 0, err
	}
	time.AfterFunc(i.s.grace, func() { i.s.Release(hash) })
	return size, nil
}

// OpenPack opens a blob like Get, but doesn't verify its contents.
func (i Images) OpenPack(hash string) (f *os.File, size int64, err error) {
	s := i.s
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

// AdoptPack adds file to the store by hard-linking it, and accepts the given hash until the blob is
// first verified. The file must never change.
//
// If the file is on another file system, Adopt returns ErrNotFound, unless isTemporary is set. That
// flag says that no later agent will open this Store, so Adopt can keep the file open instead of
// linking it.
func (i Images) AdoptPack(hash, file string, isTemporary bool) (size int64, err error) {
	s := i.s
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

// AdoptLinkedPack calls Adopt for the target of the symbolic link name, which a client has created in
// the Store's directory. A client that can do that has the agent's permissions.
func (i Images) AdoptLinkedPack(hash, name string, isTemporary bool) (size int64, err error) {
	file, err := os.Readlink(filepath.Join(i.s.dir, name))
	if err != nil {
		return 0, notFound(hash)
	}
	return i.s.Images.AdoptPack(hash, file, isTemporary)
}

// PutFile stores a file of a snapshot (-image mine) as Cached, and marks its cache entry
// as budget.Program.
func (i Images) PutFile(ctx context.Context, r io.Reader, limit int64) (hash string, size int64, err error) {
	return i.s.put(ctx, r, limit, &entry{verified: true, cached: true, holds: 1, kind: budget.Program})
}
