package digest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// minLargeBytes is the size from which a file in a directory may be sent separately from the
// directory's tree.
const minLargeBytes = 1 << 20

// Tree summarizes a packed directory, ignoring modification times. Many tasks share one Tree, so
// only the large files are listed individually.
type Tree struct {
	small Sum
	large []largeFile
}

type largeFile struct {
	name string
	sum  Sum // zero if the content is a separate input of the task
}

// ReadTree reads a packed tree and summarizes it. apart maps the names of files that are sent
// separately to their sums, where those are known.
func ReadTree(ctx context.Context, packed io.Reader, apart map[string]Sum) (*Tree, error) {
	t := &Tree{}
	small := sha256.New()

	for r := filetree.NewReader(packed); ; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			t.small = Sum(small.Sum(nil))
			return t, nil
		case err != nil:
			return nil, err
		case note != "":
			continue
		}

		fmt.Fprintf(small, "%q %o %q %q\n", e.Name, uint32(e.Mode), e.Target, e.Same)
		if !e.Mode.IsRegular() || e.Same != "" {
			continue
		}

		sum := apart[e.Name]
		if !e.Apart {
			if sum, err = OfReader(ctx, r.File(&e), e.Size); err != nil {
				return nil, err
			}
		}

		if e.Size >= minLargeBytes {
			t.large = append(t.large, largeFile{e.Name, sum})
			sum = Sum{}
		}
		small.Write(sum[:])
	}
}

// Sum returns the hash of the directory, taking the contents of separately sent files from inputs.
// It also returns the inputs that aren't part of the directory.
func (t *Tree) Sum(inputs []tasks.Input) (Sum, []tasks.Input) {
	byName := map[string]*tasks.Content{}
	for i := range inputs {
		byName[inputs[i].Name] = &inputs[i].Content
	}

	h := sha256.New()
	h.Write(t.small[:])

	for _, f := range t.large {
		if c := byName[f.name]; c != nil && f.sum == (Sum{}) {
			f.sum = OfContent(c)
			delete(byName, f.name)
		}
		h.Write(f.sum[:])
	}

	isPart := func(in tasks.Input) bool { return byName[in.Name] == nil }
	return Sum(h.Sum(nil)), slices.DeleteFunc(slices.Clone(inputs), isPart)
}
