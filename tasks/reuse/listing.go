package reuse

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/tree"
)

// MaxListedEntries is the maximum number of entries in the tree of a result that can be claimed. A
// task must be able to take one input for each entry.
const MaxListedEntries = 5000

var errLongListing = errors.New("the result has too many files for a listing")

// List converts a packed output tree to a listing that can be stored in its place. The listing
// consists of the hash of each file, and the tree without file contents.
func List(ctx context.Context, packed io.Reader) ([]tasks.OutputFile, error) {
	var skeleton bytes.Buffer
	w := tree.NewWriter(&skeleton) // a buffer gives no errors
	r := tree.NewReader(packed)

	var files []tasks.OutputFile
	for range MaxListedEntries + 1 {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			w.Close()
			return append(files, tasks.OutputFile{Name: ".", Mode: tasks.TreeMode, Content: tasks.Content{Inline: skeleton.Bytes()}}), nil
		case err != nil:
			return nil, err
		case note != "":
			w.NoteOn(&e, note)
			continue
		}

		if e.Mode.IsRegular() && !e.Apart && e.Same == "" && e.Size > 0 {
			file, err := listFile(ctx, r, &e)
			if err != nil {
				return nil, err
			}
			files = append(files, file)
			e.Apart = true
		}
		w.Add(&e)
	}
	return nil, errLongListing
}

func listFile(ctx context.Context, r *tree.Reader, e *tree.Entry) (tasks.OutputFile, error) {
	sum, err := digest.OfReader(ctx, r.File(e), e.Size)
	content := tasks.Content{Blob: hex.EncodeToString(sum[:]), Size: e.Size}
	return tasks.OutputFile{Name: e.Name, Mode: uint32(e.Mode), Content: content}, cmp.Or(err, tasks.CheckRemoteName(e.Name))
}
