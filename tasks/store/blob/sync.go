package blob

import (
	"fmt"
	"os"
	"runtime"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"golang.org/x/sync/errgroup"
)

// maxTreeSyncs is how many blobs of a tree are synced together.
const maxTreeSyncs = 1024

// Sync writes a blob or tree to disk, so that it survives a crash of the machine. A second call does not wait for the disk.
func (s *Store) Sync(hash string) error {
	if s.treeOf(hash) != nil {
		var syncs errgroup.Group
		syncs.SetLimit(maxTreeSyncs)
		for _, hash := range s.blobsOf(hash) {
			syncs.Go(func() error { return s.Sync(hash) })
		}
		return syncs.Wait()
	}

	e := s.lookup(hash)
	if e == nil {
		return notFound(hash)
	}

	if err := s.syncEntry(hash, e); err != nil {
		return fmt.Errorf("blob %s: %w", hash, err)
	}
	return nil
}

func (s *Store) syncEntry(hash string, e *entry) error {
	if e.isSynced.Load() {
		_, err := os.Lstat(e.path) // a user may have deleted it
		return err
	}

	var err error
	if e.staged || e.size > maxGroupedBytes {
		err = s.syncAlone(hash, e)
	} else {
		err = s.syncInGroup(e.path)
	}

	if err == nil {
		e.isSynced.Store(true)
	}
	return err
}

func (s *Store) syncAlone(hash string, e *entry) error {
	if err := s.syncFile(e.path); err != nil {
		return err
	}
	if e.staged {
		s.seal(hash, e)
	}
	return s.syncDir(s.dir) // makes the file's name durable
}

// maxGroupedBytes is the size of the largest blob that is synced in a group, so that a large file
// doesn't delay small ones.
const maxGroupedBytes = 16 << 20

// syncGroup is a batch of files that are synced together. It collects the files that come in while
// the previous group is being synced.
type syncGroup struct {
	paths    []string // Store.mu guards this and hasBegun
	hasBegun bool

	errs []error
	done chan struct{}
}

func (s *Store) syncInGroup(path string) error {
	s.mu.Lock()
	before := s.lastSyncs
	if before == nil || before.hasBegun {
		s.lastSyncs = &syncGroup{done: make(chan struct{})}
	}

	g := s.lastSyncs
	i := len(g.paths)
	g.paths = append(g.paths, path)
	s.mu.Unlock()

	if i == 0 {
		s.syncGroupAfter(g, before)
	}
	<-g.done
	return g.errs[i]
}

func (s *Store) syncGroupAfter(g, before *syncGroup) {
	if before != nil {
		<-before.done
	}

	s.mu.Lock()
	g.hasBegun = true
	s.mu.Unlock()

	g.errs = fsutil.SyncInDir(s.dir, g.paths, s.syncFile, s.syncDir)
	close(g.done)
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}

	err = f.Sync()
	f.Close()
	if err != nil && runtime.GOOS == "windows" {
		return nil // Windows cannot sync a file that is open for reading
	}
	return err
}
