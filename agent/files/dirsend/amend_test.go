package dirsend

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/store/filetree"
)

func (a *storeAgent) GetBlob(_ context.Context, hash string) (io.ReadCloser, error) {
	f, _, err := a.Open(hash)
	return f, err
}

func TestAmendedTreeSharesThePacksOfItsBase(t *testing.T) {
	for name, dropped := range map[string]string{"nothing": "none", "one file": "data/f217", "many packs": "data/f1", "everything": "data"} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			keeps := func(name string) bool { return !strings.HasPrefix(name, dropped) }
			base, _, err := r.list().Send(t.Context(), r.agent, OpenRecord(""), nil)
			r.must(err)

			// The expected tree is what copying the entries gives.
			var want bytes.Buffer
			old, err := r.agent.GetBlob(t.Context(), base.Blob)
			r.must(err)
			w := filetree.NewWriter(&want)
			r.must(filetree.CopyEntries(w, filetree.NewReader(bufio.NewReader(old)), keeps))
			r.must(errors.Join(filetree.NewPacker(w).Add(r.path("f3"), "module.py"), w.Close(), old.Close()))

			added, lister := NewTree()
			r.must(lister.Add(r.path("f3"), "module.py"))
			r.agent.bytes.Store(0)
			merged, _, err := added.Amend(t.Context(), r.agent, base.Blob, keeps)
			r.must(err)

			r.agent.Withdraw(base.Blob)
			stored, err := r.agent.GetBlob(t.Context(), merged.Blob)
			r.must(err)
			got, err := io.ReadAll(stored)
			r.must(errors.Join(err, stored.Close()))
			if !bytes.Equal(got, want.Bytes()) || merged.Size != int64(len(got)) {
				t.Errorf("the tree has %d bytes, and says %d; they differ from the %d expected", len(got), merged.Size, want.Len())
			}
			if n := r.agent.bytes.Load(); n > 3*maxPackBytes {
				t.Errorf("%d bytes were uploaded, want at most the packs at the edges of the dropped files", n)
			}
		})
	}
}

func TestTreeWithALinkToADroppedFileIsNotAmended(t *testing.T) {
	r := newRig(t)
	if err := os.Link(r.path("f0"), r.path("link")); err != nil {
		t.Skip(err)
	}
	base, _, err := r.list().Send(t.Context(), r.agent, OpenRecord(""), nil)
	r.must(err)

	added, _ := NewTree()
	_, _, err = added.Amend(t.Context(), r.agent, base.Blob, func(name string) bool { return name != "data/f0" })
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("Amend = %v, want errors.ErrUnsupported", err)
	}
}
