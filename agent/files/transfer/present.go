package transfer

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
	"runtime"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/tree"
)

// A file of a reused result is not touched if it is right already.

// maxComparedBytes is the size up to which a file of a tree is compared in memory, and not in a temporary copy.
const maxComparedBytes = 1 << 20

// mayBePresent reports whether f belongs to a reused result, and its destination has its mode and a size.
func (d *delivery) mayBePresent(f *arrival, size int64) bool {
	if !d.task.Reused || !f.isWanted {
		return false
	}

	st, err := os.Lstat(f.to.path)
	return err == nil && st.Mode().IsRegular() && st.Size() == size && (st.Mode() == f.Mode || runtime.GOOS == "windows")
}

// keepIfPresent reports whether the destination of f has a sum. That file then stands for the staged one.
func (d *delivery) keepIfPresent(f *arrival, want digest.Sum) bool {
	sumOf := d.w.SumOf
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
func (d *delivery) receiveUnlessPresent(r *tree.Reader, f *arrival) error {
	content := make([]byte, f.Size)
	if _, err := io.ReadFull(r.File(&f.Entry), content); err != nil {
		return err
	}

	if d.keepIfPresent(f, sha256.Sum256(content)) {
		return nil
	}
	return d.stageFile(f, func(to *os.File) error { return tree.CopyExactly(to, bytes.NewReader(content), f.Size) })
}

// isPresent reports whether a staged file of a reused result equals its destination.
func (d *delivery) isPresent(f *arrival) bool {
	if !d.task.Reused || f.staged == f.to.path {
		return d.task.Reused
	}

	st, err := os.Lstat(f.staged)
	return err == nil && d.mayBePresent(f, st.Size()) && sameContent(f.staged, f.to.path)
}
