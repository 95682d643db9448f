package digest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// minLargeBytes is the size from which a file of a directory may travel apart.
const minLargeBytes = 1 << 20

// Tree describes a packed directory without its times. Many tasks share one, so only its large files are listed.
type Tree struct {
	small Sum
	large []largeFile
}

type largeFile struct {
	name string
	sum  Sum // zero: it is an input of the task
}

// ReadTree reads a tree. apart has the sums of files whose contents the tree lacks, as far as they are known.
func ReadTree(ctx context.Context, packed io.Reader, apart map[string]Sum) (*Tree, error) {
	t := &Tree{}
	small := sha256.New()

	for r := tree.NewReader(packed); ; {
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

// Sum returns the sum of the directory, and those inputs of its task that are not part of it.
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
