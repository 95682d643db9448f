package delivery

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// When a result is reused (-reuse), its files often exist locally already. The functions in this
// file detect that, so that those files aren't touched.

// maxComparedBytes is the largest file in a tree that is compared with the local file in memory.
// Larger files are staged first.
const maxComparedBytes = 1 << 20

// mayBePresent reports whether f belongs to a reused result, and the file at its destination
// already has f's mode and the given size.
func (s *stage) mayBePresent(f *arrival, size int64) bool {
	if !s.task.Reused || !f.isWanted {
		return false
	}

	present := local.At(local.Paths{}, f.to.path)
	return present != nil && present.Size() == size && present.HasMode(f.Mode)
}

// keepIfPresent reports whether the file at f's destination has the checksum want. If so, it uses
// that file as f's staged copy.
func (s *stage) keepIfPresent(f *arrival, want digest.Sum) bool {
	sumOf := s.r.cfg.Followed.SumOf
	if sumOf == nil {
		sumOf = sums.Open("").Of
	}

	if got, err := sumOf(f.to.path); err != nil || got != want {
		return false
	}
	f.staged = f.to.path
	return true
}

// receiveUnlessPresent reads a small file from a tree into memory, and stages it unless the
// destination already has the same contents.
func (s *stage) receiveUnlessPresent(r *filetree.Reader, f *arrival) error {
	content := make([]byte, f.Size)
	if _, err := io.ReadFull(r.File(&f.Entry), content); err != nil {
		return err
	}

	if s.keepIfPresent(f, sha256.Sum256(content)) {
		return nil
	}
	return s.stageFile(f, func(to *os.File) error { return filetree.CopyExactly(to, bytes.NewReader(content), f.Size) })
}
