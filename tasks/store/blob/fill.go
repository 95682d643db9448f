package blob

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"time"
)

// maxRechecks limits how many times a movedFile rereads its whole file because the modification
// time has changed.
const maxRechecks = 3

var errInputChanged = errors.New("the task has changed the file")

// fill makes the cache copy of a blob whose file was moved to a task, and returns it. If that fails, it returns nil,
// and the next Fetch downloads the blob again.
//
// The copy is hashed even if its sender has vouched for the blob, because the task can change the file and keep its checksum.
func (s *Store) fill(hash string, from io.Reader, t *transfer) *entry {
	s.filling.Lock()
	defer s.filling.Unlock()

	in, err := s.begin("")
	if err != nil {
		return nil
	}
	defer in.discard()

	if err := in.copy(s.ctx, from, t.size); err != nil || !in.sums.isNamed(hash) {
		return nil
	}

	e, _ := in.commit(hash, t.entry) // nil after an error
	return e
}

// movedFile reads a blob whose file belongs to a task. It fails with errInputChanged once it notices a change.
type movedFile struct {
	ctx   context.Context
	f     *os.File
	size  int64
	marks func() ([]byte, error)

	modified time.Time // when the file was last seen to be unchanged
	rechecks int
}

func (m *movedFile) Read(p []byte) (int, error) {
	if err := m.check(); err != nil {
		return 0, err
	}
	return m.f.Read(p)
}

// check returns errInputChanged if the file's size has changed, or if both its time and its
// checksum have. A new time alone proves nothing, because tasks and work directories set the times
// of files.
func (m *movedFile) check() error {
	file, err := m.f.Stat()
	if err != nil {
		return err
	}
	if file.Size() != m.size {
		return errInputChanged
	}
	if file.ModTime().Equal(m.modified) || m.rechecks == maxRechecks {
		return nil
	}

	m.modified = file.ModTime()
	m.rechecks++

	marks, err := m.marks()
	if err != nil {
		return err
	}

	sums := newSums(false)
	if err := sums.read(m.ctx, io.NewSectionReader(m.f, 0, m.size)); err != nil {
		return err
	}
	if !bytes.Equal(wholeSum(marks), wholeSum(sums.mark())) {
		return errInputChanged
	}
	return nil
}
