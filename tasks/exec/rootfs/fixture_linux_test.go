package rootfs

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	helpers := map[string]func() int{Name: Main}
	helper.Serve(helpers)
	helper.Offer(helpers)
	os.Exit(m.Run())
}

// entry is an entry of a layer.
type entry struct {
	tar.Header
	text string
}

func file(name, text string) entry {
	return entry{tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(text))}, text}
}

func special(kind byte, name, target string) entry {
	return entry{Header: tar.Header{Name: name, Typeflag: kind, Linkname: target, Mode: 0o755}}
}

func layerOf(t *testing.T, entries ...entry) []byte {
	t.Helper()

	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range entries {
		if err := w.WriteHeader(&e.Header); err != nil {
			t.Fatal(err)
		}
		io.WriteString(w, e.text)
	}
	w.Close()
	return b.Bytes()
}

// attemptWith returns an attempt whose image has the layers.
func attemptWith(layers ...[]byte) (*tasks.Attempt, *tasks.ImageVariant) {
	v := tasks.ImageVariant{Platform: tasks.Platform}
	blobs := map[string][]byte{}
	for _, layer := range layers {
		sum := sha256.Sum256(layer)
		name := hex.EncodeToString(sum[:])
		blobs[name] = layer
		v.Layers = append(v.Layers, tasks.Content{Blob: name, Size: int64(len(layer))})
	}

	a := &tasks.Attempt{
		Task: &tasks.Task{Image: &tasks.Image{Name: "app:1", Variants: []tasks.ImageVariant{v}}},
		Open: func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(blobs[c.Blob])), nil
		},
	}
	return a, &v
}

// realCache returns a cache that starts helper processes.
func realCache(t *testing.T, cfg Config) *Cache {
	t.Helper()
	suite.Processes(t)

	cfg.Dir = filepath.Join(t.TempDir(), "images")
	c := New(cfg)
	t.Cleanup(c.Close)

	r, err := applyInHelper(t.Context(), &order{Root: t.TempDir(), UID: c.uid, GID: c.gid}, strings.NewReader(""))
	if os.Geteuid() != 0 && (err != nil || r.Problem != "") {
		t.Skipf("this user cannot call chroot in a user namespace: %v %s", err, r.Detail)
	}
	return c
}

// listing describes the files below root as "dir/", "file=text" and "link>target".
func listing(t *testing.T, root string) string {
	t.Helper()

	var words []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}

		name := strings.TrimPrefix(path, root+"/")
		switch {
		case d.IsDir():
			words = append(words, name+"/")
		case d.Type().IsRegular():
			text, _ := os.ReadFile(path)
			words = append(words, name+"="+string(text))
		default:
			target, _ := os.Readlink(path)
			words = append(words, name+">"+target)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(words, " ")
}

func acquire(t *testing.T, c *Cache, layers ...[]byte) (root string, release func()) {
	t.Helper()

	a, v := attemptWith(layers...)
	root, release, err := c.Acquire(t.Context(), a, v)
	if err != nil {
		t.Fatalf("Acquire: %v", err)
	}
	return root, release
}

func wantEmpty(t *testing.T, c *Cache) {
	t.Helper()

	if left, _ := os.ReadDir(c.cfg.Dir); len(left) > 0 {
		t.Errorf("the directory of the cache has %v, want nothing", left)
	}
}
