package dirsend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/suite"
)

// storeAgent is an Agent that counts the bytes of packs.
type storeAgent struct {
	*blob.Store
	bytes   atomic.Int64
	refuses bool // manifests
}

func (a *storeAgent) PutCachedBlob(ctx context.Context, r io.Reader) (string, int64, error) {
	hash, size, err := a.Put(ctx, r, 1<<30, blob.PutOptions{})
	a.bytes.Add(size)
	return hash, size, err
}

func (a *storeAgent) PutBlobAgain(_ context.Context, hash string) (int64, error) {
	return a.PutAgain(hash)
}

func (a *storeAgent) PutManifest(ctx context.Context, manifest []byte) (string, int64, error) {
	if a.refuses {
		return "", 0, errors.ErrUnsupported
	}
	return a.Store.PutManifest(ctx, manifest)
}

func (a *storeAgent) DropBlob(_ context.Context, hash string) error {
	a.Withdraw(hash)
	return nil
}

// rig is a directory with 8 MB in 400 files, and an agent.
type rig struct {
	*testing.T
	dir, record string
	agent       *storeAgent
}

func newRig(t *testing.T) *rig {
	store, err := blob.Open(blob.Config{Dir: t.TempDir(), Budget: budget.New(budget.Config{Dir: t.TempDir(), Bytes: 1 << 30})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })

	r := &rig{T: t, dir: suite.DirWithChangeTimes(t), record: filepath.Join(t.TempDir(), "record"), agent: &storeAgent{Store: store}}
	noise := rand.NewChaCha8([32]byte{})
	for i := range 400 {
		data := make([]byte, 20_000)
		noise.Read(data)
		r.write(fmt.Sprint("f", i), string(data))
	}
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) path(name string) string { return filepath.Join(r.dir, name) }

// write writes a file, which always gets the same modification time.
func (r *rig) write(name, data string) {
	r.must(errors.Join(os.WriteFile(r.path(name), []byte(data), 0o644), os.Chtimes(r.path(name), time.Time{}, time.Unix(1, 0))))
}

func (r *rig) list() *Tree {
	time.Sleep(3 * changes.Tick)
	t := &Tree{ListedAt: time.Now().Add(-changes.Tick), CheckInPlace: func(string) error { return nil }}

	lister := filetree.NewLister(func(e *filetree.Entry, path string, st fs.FileInfo) {
		f := File{Entry: *e, Source: path, Shown: e.Name}
		if path != "" {
			f.Stamp = changes.StampOf(st)
		}
		t.Files = append(t.Files, f)
	})
	r.must(lister.Add(r.dir, "data"))
	return t
}

// send checks that the agent gets the same tree as from Write, and returns the bytes that were uploaded.
func (r *rig) send(t *Tree) int64 {
	r.Helper()
	r.agent.bytes.Store(0)

	record := OpenRecord(r.record)
	sent, _, err := t.Send(r.Context(), r.agent, record, nil)
	r.must(err)
	record.Save()

	var want bytes.Buffer
	_, err = t.Write(&want)
	r.must(err)
	if got := r.read(sent); !bytes.Equal(got, want.Bytes()) || sent.Size != int64(len(got)) {
		r.Fatalf("the manifest gives %d of %d bytes, which differ from the %d of the plain tree", len(got), sent.Size, want.Len())
	}
	return r.agent.bytes.Load()
}

func (r *rig) read(c tasks.Content) []byte {
	f, _, err := r.agent.Open(c.Blob)
	r.must(err)
	defer f.Close()

	data, err := io.ReadAll(f)
	r.must(err)
	return data
}

func TestChangeCostsOnlyItsPacks(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a listing has no change times")
	}

	r := newRig(t)
	r.send(r.list())

	for _, c := range []struct {
		what        string
		change      func()
		least, most int64
	}{
		{"nothing", func() {}, 0, 0},
		{"an edit that keeps the size and the time", func() { r.write("f200", strings.Repeat("x", 20_000)) }, 1, 3 * maxPackBytes},
		{"a new file", func() { r.write("f10a", "new") }, 1, 3 * maxPackBytes},
		{"a removal", func() { r.must(os.Remove(r.path("f30"))) }, 1, 3 * maxPackBytes},
		{"a new directory", func() { r.must(os.Mkdir(r.path("f2a"), 0o755)) }, 0, 0},
	} {
		c.change()
		if n := r.send(r.list()); n < c.least || n > c.most {
			t.Errorf("after %s, %d bytes were uploaded; want %d to %d", c.what, n, c.least, c.most)
		}
	}
}

func TestPackThatTheAgentLacksIsReadAgain(t *testing.T) {
	r := newRig(t)
	first := r.send(r.list())

	r.agent = newRig(t).agent
	if again := r.send(r.list()); again != first {
		t.Errorf("a new agent got %d bytes, want all %d", again, first)
	}
}

func TestManifestDescribesEachKindOfFile(t *testing.T) {
	r := newRig(t)
	r.write("empty", "")
	r.write("large", strings.Repeat("large", aloneBytes))
	r.write("holes", "start")
	r.write("only holes", "")
	r.must(errors.Join(os.Truncate(r.path("holes"), 3<<20), os.Truncate(r.path("only holes"), 3<<20), os.Link(r.path("f1"), r.path("same"))))

	r.send(r.list())
	r.send(r.list()) // from the record

	r.write("f7", "changed")
	r.write("f8", "changed")
	r.write("f9", "changed")
	listed := r.list()
	r.must(os.Remove(r.path("f7")))
	r.write("f8", "")
	r.write("f9", "longer than it was listed")
	r.send(listed)
	r.send(r.list())
}

func TestFileThatMayChangeUnnoticedIsReadAgain(t *testing.T) {
	r := newRig(t)
	listed := r.list()
	listed.ListedAt = listed.ListedAt.Add(-time.Hour)

	if first, second := r.send(listed), r.send(r.list()); second != first {
		t.Errorf("the second upload has %d bytes, want all %d", second, first)
	}
}

func TestRefusedManifestLeavesNoPacks(t *testing.T) {
	r := newRig(t)
	r.agent.refuses = true

	if _, _, err := r.list().Send(t.Context(), r.agent, OpenRecord(""), nil); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("Send = %v, want ErrUnsupported", err)
	}
	if n := r.agent.Stats().Blobs; n > 0 {
		t.Errorf("the agent still has %d blobs", n)
	}
}
