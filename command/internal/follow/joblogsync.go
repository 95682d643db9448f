package follow

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// maxUnsyncedPaths is how many results may wait for the next sync. With more, the follower waits for the disk.
const maxUnsyncedPaths = 100_000

// rowSyncer writes the rows of a joblog when the results of their tasks are on the disk. It syncs in the background, and
// the rows that arrive meanwhile form the next group.
type rowSyncer struct {
	file      io.Writer
	stdout    *os.File // nil unless it is a regular file
	syncPaths func([]string) error
	writer    sync.WaitGroup

	// mu guards the fields below. It is not held over I/O.
	mu        sync.Mutex
	next      rowGroup
	isWriting bool  // the goroutine of writeGroups exists
	err       error // no rows are written after it, because a second sync would not report the loss again
}

// rowGroup has rows, and the results that must be on the disk before them.
type rowGroup struct {
	rows  []byte
	paths []string
}

// regularFile returns w if it is a regular file, and otherwise nil.
func regularFile(w io.Writer) *os.File {
	f, _ := w.(*os.File)
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return f
}

// add queues rows and their results. It returns the error of an earlier group.
func (s *rowSyncer) add(g rowGroup) error {
	s.mu.Lock()
	err := s.err
	needsNoSync := !s.isWriting && len(g.paths) == 0 && s.stdout == nil
	isFull := len(s.next.paths) > maxUnsyncedPaths
	s.mu.Unlock()

	switch {
	case err != nil:
		return err
	case needsNoSync:
		_, err := s.file.Write(g.rows)
		return err
	case isFull:
		s.writer.Wait()
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.next.rows = append(s.next.rows, g.rows...)
	s.next.paths = append(s.next.paths, g.paths...)
	if !s.isWriting {
		s.isWriting = true
		s.writer.Go(s.writeGroups)
	}
	return nil
}

func (s *rowSyncer) writeGroups() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for len(s.next.rows) > 0 && s.err == nil {
		g := s.next
		s.next = rowGroup{}

		s.mu.Unlock()
		err := s.write(g)
		s.mu.Lock()
		s.err = err
	}
	s.isWriting = false
}

func (s *rowSyncer) write(g rowGroup) error {
	err := s.syncPaths(g.paths)
	if err == nil && s.stdout != nil {
		err = fsutil.SyncOpen(s.stdout)
	}
	if err != nil {
		return fmt.Errorf("results have not reached the disk, so their tasks are not logged: %v", err)
	}

	_, err = s.file.Write(g.rows)
	return err
}

// wait returns when all rows are written. It must not run concurrently with add.
func (s *rowSyncer) wait() error {
	s.writer.Wait()
	return s.err
}
