package follow

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Results syncs the downloaded files of tasks to disk. A delivery.Receiver implements it.
type Results interface {
	Sync() error
	IsSynced() bool
}

// rowSyncer writes the rows of a joblog when the results of their tasks are on the disk. It syncs in the background, and
// the rows that arrive meanwhile form the next group.
type rowSyncer struct {
	file    io.Writer
	stdout  *os.File // nil unless it is a regular file
	results Results
	writer  sync.WaitGroup

	// mu guards the fields below. It is not held during I/O.
	mu        sync.Mutex
	next      []byte
	isWriting bool  // writeGroups is running
	err       error // stops all further rows, because a second sync wouldn't report the loss again
}

// regularFile returns w if it is a regular file, and otherwise nil.
func regularFile(w io.Writer) *os.File {
	f, _ := w.(*os.File)
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return f
}

// add writes rows at once if nothing needs syncing, and otherwise queues them. It also returns any
// error from writing earlier rows.
func (s *rowSyncer) add(rows []byte) error {
	s.mu.Lock()
	err := s.err
	needsNoSync := !s.isWriting && s.stdout == nil && s.results.IsSynced()
	s.mu.Unlock()

	switch {
	case err != nil:
		return err
	case needsNoSync:
		_, err := s.file.Write(rows)
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.next = append(s.next, rows...)
	if !s.isWriting {
		s.isWriting = true
		s.writer.Go(s.writeGroups)
	}
	return nil
}

func (s *rowSyncer) writeGroups() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for len(s.next) > 0 && s.err == nil {
		rows := s.next
		s.next = nil

		s.mu.Unlock()
		err := s.write(rows)
		s.mu.Lock()
		s.err = err
	}
	s.isWriting = false
}

func (s *rowSyncer) write(rows []byte) error {
	if err := s.results.Sync(); err != nil {
		return fmt.Errorf("finished tasks weren't logged: %v", err)
	}
	if s.stdout != nil {
		if err := fsutil.SyncOpen(s.stdout); err != nil {
			return fmt.Errorf("finished tasks weren't logged, because their output couldn't be saved to disk: %v", err)
		}
	}

	_, err := s.file.Write(rows)
	return err
}

// wait returns when all rows are written. It must not run concurrently with add.
func (s *rowSyncer) wait() error {
	s.writer.Wait()
	return s.err
}
