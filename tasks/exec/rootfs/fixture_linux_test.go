package rootfs

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/execution"
)

func TestMain(m *testing.M) {
	helpers := map[string]func() int{Name: Main, listName: listMain}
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
func attemptWith(layers ...[]byte) (*execution.Attempt, *tasks.ImageVariant) {
	v := tasks.ImageVariant{Platform: tasks.Platform}
	blobs := map[string][]byte{}
	for _, layer := range layers {
		sum := sha256.Sum256(layer)
		name := hex.EncodeToString(sum[:])
		blobs[name] = layer
		v.Layers = append(v.Layers, tasks.Content{Blob: name, Size: int64(len(layer))})
	}

	a := &execution.Attempt{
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

	cfg.Dir = filepath.Join(t.TempDir(), "images")
	cfg.Temporary = true
	c := New(cfg)
	t.Cleanup(c.Close)

	probe := &order{Root: t.TempDir(), Lower: []string{t.TempDir()}, Work: overlayWork(t), UID: c.uid, GID: c.gid}
	if r, err := applyInHelper(t.Context(), probe, strings.NewReader("")); err != nil || r.Problem != "" {
		t.Skipf("this user cannot mount an overlay here: %v %s", err, r.Detail)
	}
	return c
}

// listing describes the files below root as "dir/", "file=text" and "link>target".
func listing(root string) string {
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
		return err.Error()
	}
	return strings.Join(words, " ")
}

func acquire(t *testing.T, c *Cache, layers ...[]byte) *Image {
	t.Helper()

	a, v := attemptWith(layers...)
	img, err := c.Acquire(t.Context(), a, v)
	if err != nil {
		t.Fatalf("Acquire: %v", err)
	}
	return img
}

func wantLayers(t *testing.T, c *Cache, want int) {
	t.Helper()

	if left, _ := os.ReadDir(c.cfg.Dir); len(left) != want {
		t.Errorf("the directory of the cache has %v, want %d layers", left, want)
	}
}

// overlayWork returns a work directory for an overlay, which leaves a directory of mode 000 there.
func overlayWork(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() { taskfs.RemoveAll(dir) })
	return dir
}

const listName = "list"

// listMain prints the listing of the overlay that its standard input describes.
func listMain() int {
	var o sandbox.Overlay
	json.NewDecoder(os.Stdin).Decode(&o)
	if err := sandbox.MountLayers(&o, o.Upper); err != nil {
		fmt.Print(err)
		return 1
	}

	fmt.Print(listing(o.Upper))
	return 0
}

// merged returns the listing of an image as a task sees it.
func merged(t *testing.T, img *Image) string {
	t.Helper()

	cmd, err := helper.Command(listName)
	if err != nil {
		t.Fatal(err)
	}
	overlay, _ := json.Marshal(sandbox.Overlay{Lower: img.Layers(), Upper: t.TempDir(), Work: overlayWork(t)})
	cmd.Stdin = bytes.NewReader(overlay)
	cmd.SysProcAttr = chrootRights()

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list the image: %v: %s", err, out)
	}
	return string(out)
}
