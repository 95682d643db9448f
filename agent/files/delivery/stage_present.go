package delivery

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/tree"
)

// A file of a reused result is not touched if it is right already.

// maxComparedBytes is the size up to which a file of a tree is compared in memory, and not in a temporary copy.
const maxComparedBytes = 1 << 20

// mayBePresent reports whether f belongs to a reused result, and its destination has its mode and a size.
func (s *stage) mayBePresent(f *arrival, size int64) bool {
	if !s.task.Reused || !f.isWanted {
		return false
	}

	present := local.At(local.Paths{}, f.to.path)
	return present != nil && present.Size() == size && present.HasMode(f.Mode)
}

// keepIfPresent reports whether the destination of f has a sum. That file then stands for the staged one.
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

// receiveUnlessPresent reads a small file of a tree.
func (s *stage) receiveUnlessPresent(r *tree.Reader, f *arrival) error {
	content := make([]byte, f.Size)
	if _, err := io.ReadFull(r.File(&f.Entry), content); err != nil {
		return err
	}

	if s.keepIfPresent(f, sha256.Sum256(content)) {
		return nil
	}
	return s.stageFile(f, func(to *os.File) error { return tree.CopyExactly(to, bytes.NewReader(content), f.Size) })
}
