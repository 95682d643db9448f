// Package snapshottest makes snapshots of small systems for tests, and reads them back.
package snapshottest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/test/harness/suite"
)

// Host is a directory that stands for the root of a submitter. Its system is usr and etc, and its home is home/me.
type Host struct {
	Root    string
	Env     map[string]string // $ROOT in a value stands for Root
	Options mine.Options      // $ROOT in a path likewise

	t testing.TB

	mu    sync.Mutex
	blobs map[string][]byte
	added int // bytes of blobs
}

// NewHost returns a host without files.
func NewHost(t *testing.T) *Host {
	root, err := filepath.EvalSymlinks(suite.DirForSnapshot(t))
	if err != nil {
		t.Fatal(err)
	}

	h := &Host{Root: root, t: t, blobs: map[string][]byte{}}
	h.Env = map[string]string{"HOME": "$ROOT/home/me", "PATH": "$ROOT/usr/bin"}
	h.Options.System = []string{"$ROOT/usr", "$ROOT/etc"}
	h.Write("home/me/notes 644 mine alone")
	return h
}

func (h *Host) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// Expand replaces $ROOT.
func (h *Host) Expand(text string) string { return strings.ReplaceAll(text, "$ROOT", h.Root) }

// Write makes files from lines such as "usr/bin/cat 755 its text", and links from "bin -> usr/bin".
func (h *Host) Write(lines ...string) {
	h.t.Helper()

	for _, line := range lines {
		name, rest, _ := strings.Cut(h.Expand(line), " ")
		kind, text, _ := strings.Cut(rest, " ")
		path := filepath.Join(h.Root, name)
		h.must(os.MkdirAll(filepath.Dir(path), 0o755))

		if kind == "->" {
			h.must(os.Symlink(text, path))
			continue
		}

		var mode fs.FileMode
		fmt.Sscanf(kind, "%o", &mode)
		h.must(os.WriteFile(path, []byte(text), mode))
		h.must(os.Chmod(path, mode))
	}
}

// Getenv returns a variable of the host.
func (h *Host) Getenv(name string) string { return h.Expand(h.Env[name]) }

// Fetch is mine.Fetch with the options of the host.
func (h *Host) Fetch(ctx context.Context) (*tasks.Image, error) {
	o := h.Options
	o.Getenv = h.Getenv
	o.Project = h.Expand(o.Project)
	for name := range h.Env {
		if _, isSet := os.LookupEnv(name); !isSet { // the names come from the process
			h.t.Setenv(name, "")
		}
	}

	for _, paths := range []*[]string{&o.System, &o.Include, &o.Exclude, &o.Programs} {
		*paths = strings.Fields(h.Expand(strings.Join(*paths, " ")))
	}
	return mine.Fetch(ctx, o, h)
}

// Freeze returns a snapshot, and how many bytes it has added to the blobs.
func (h *Host) Freeze() (_ *tasks.Image, addedBytes int) {
	h.t.Helper()

	before := h.added
	image, err := h.Fetch(h.t.Context())
	h.must(err)
	return image, h.added - before
}

// HasLayer implements api.LayerStore.
func (h *Host) HasLayer(_ context.Context, hash string) (bool, error) {
	return h.Blob(hash) != nil, nil
}

// PutLayer implements api.LayerStore.
func (h *Host) PutLayer(_ context.Context, r io.Reader, _ int64) (string, error) {
	b, err := io.ReadAll(r)
	hash := fmt.Sprintf("%x", sha256.Sum256(b))

	h.mu.Lock()
	defer h.mu.Unlock()
	h.added += len(b) - len(h.blobs[hash])
	h.blobs[hash] = b
	return hash, err
}

// Blob returns a pack or a listing, or nil.
func (h *Host) Blob(hash string) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.blobs[hash]
}

// Load implements catalog.Load, also for files.
func (h *Host) Load(c catalog.Packed) ([]byte, error) {
	var b bytes.Buffer
	if c.Size == 0 {
		return nil, nil
	}

	err := catalog.Extract(&b, bytes.NewReader(h.Blob(c.Pack)), &c)
	return b.Bytes(), err
}

// Files returns the text of each file in a snapshot, and "-> TARGET" for each link, by its path below Root.
func (h *Host) Files(image *tasks.Image) map[string]string {
	h.t.Helper()

	l, err := catalog.ReadListing(bytes.NewReader(h.Blob(image.Variants[0].Layers[0].Blob)))
	h.must(err)
	root, err := l.Root()
	h.must(err)

	files := map[string]string{}
	var visit func(path string, n *catalog.Node)
	visit = func(path string, n *catalog.Node) {
		name := strings.TrimPrefix(path, h.Root+"/")
		switch {
		case n.Mode.IsRegular():
			data, err := h.Load(n.Data())
			h.must(err)
			files[name] = string(data)
		case n.Target != "":
			files[name] = "-> " + n.Target
		}

		children, err := n.Children(h.Load)
		h.must(err)
		for _, child := range children {
			visit(path+"/"+child.Name, child)
		}
	}

	visit("", root)
	return files
}
