package master

import (
	"bytes"
	"io"
	"io/fs"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// isEmptyInDoubt reports whether a successful result is empty, and there are signs that the task
// didn't do all its work. Such a result isn't reused. Other doubtful results are stored with their
// cause, so that the warning appears again on reuse.
func (t *task) isEmptyInDoubt(r *tasks.Result) bool {
	if cause := r.Cause.OrZero(); cause.NotFound == "" && cause.UnfinishedFile == "" {
		return false
	}
	if len(r.Outputs) == 0 {
		return len(r.Stdout)+len(r.Value) == 0
	}
	return slices.ContainsFunc(r.Outputs, t.mayHaveEmptyFile)
}

func (t *task) mayHaveEmptyFile(f tasks.OutputFile) bool {
	if f.Mode != tasks.TreeMode {
		return fs.FileMode(f.Mode).IsRegular() && f.Len() == 0
	}
	if listing := t.reuse().listing; f.Blob != "" {
		return listing.blob != f.Blob || listing.files == nil || slices.ContainsFunc(listing.files, t.mayHaveEmptyFile)
	}

	for entries := filetree.NewReader(bytes.NewReader(f.Inline)); ; {
		e, note, err := entries.Next()
		if err != nil {
			return err != io.EOF
		}

		hasContents := note == "" && e.Mode.IsRegular() && !e.Apart && e.Same == ""
		if hasContents && e.Size == 0 {
			return true
		}
	}
}
