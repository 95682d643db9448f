package delivery

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path"
	"runtime"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/printable"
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

// PresentFile is an output that lies in its place here.
type PresentFile struct {
	Path string
	tasks.Content
}

// FindPresent returns those single files of a result that are where its command has written them, with their contents.
func FindPresent(job *api.Submitted, e *api.StreamEvent, sumOf SumOfFile) (found []PresentFile) {
	layout := NewLayout(job, func(at string) (string, error) { return at, nil })
	layout.AsFollowed = true

	w := &ResultWriter{Dir: "."}
	plan, _ := w.planOf(layout, e) // the layout allows all places
	d := newDelivery(w, e.Result, plan)

	for _, out := range e.Result.Outputs {
		if out.Blob == "" || out.Type != "" || tasks.CheckRemoteName(out.FullName()) != nil {
			continue
		}

		to, _ := d.destinationOf(path.Clean(out.FullName()), false)
		if st, err := os.Lstat(to.path); err != nil || !st.Mode().IsRegular() || st.Size() != out.Size {
			continue
		}

		f := PresentFile{to.path, tasks.Content{Blob: out.Blob, Size: out.Size}}
		if sum, err := sumOf(f.Path); err == nil && sum == digest.OfContent(&f.Content) {
			found = append(found, f)
		}
	}
	return found
}

// Upload gives the agent the content, unless it has that.
func (f PresentFile) Upload(ctx context.Context, c *client.Client) error {
	if _, err := c.PutBlobAgain(ctx, f.Blob); err == nil {
		return nil
	}

	content, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer content.Close()

	hash, _, err := c.PutBlob(ctx, content)
	if err == nil && hash != f.Blob {
		return fmt.Errorf("%s changed while it was read; run the same line again", printable.Text(f.Path))
	}
	return err
}

// SumOfFile returns the sum of a regular file on this host.
type SumOfFile = func(path string) (digest.Sum, error)
