package rootfs

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// These targets unpack only through Acquire, whose helper is confined to a temporary directory.
// A direct call of extract would write below the root of the host.

// FuzzLayer unpacks any bytes as a layer.
func FuzzLayer(f *testing.F) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	w.WriteHeader(&tar.Header{Name: "a/su", Mode: 0o6111, Size: 1})
	w.Write([]byte("x"))
	w.Close()
	for _, seed := range [][]byte{b.Bytes(), b.Bytes()[:512], gzipped(b.Bytes()), zstded(b.Bytes())} {
		f.Add(seed)
	}

	f.Fuzz(checkConfinedLayer)
}

// FuzzLayerEntries unpacks a layer with valid checksums. Each line is "TYPE NAME [TARGET]".
func FuzzLayerEntries(f *testing.F) {
	f.Add("0 out/kept\n1 h a/x\n3 device\n6 pipe", uint16(0o6777))
	f.Add("0 out/.wh.kept\n0 a/.wh.x\n5 d\n2 l d\n0 l/f", uint16(0))
	f.Add("0 ../x", uint16(0o644))

	f.Fuzz(func(t *testing.T, lines string, mode uint16) {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		for line := range strings.Lines(lines) {
			if words := append(strings.Fields(line), ""); len(words) > 2 {
				// An error leaves the entry out.
				w.WriteHeader(&tar.Header{Typeflag: words[0][0], Name: words[1], Linkname: words[2], Mode: int64(mode)})
			}
		}
		w.Close()

		checkConfinedLayer(t, b.Bytes())
	})
}

// checkConfinedLayer checks that a layer changes neither the layer below nor a directory to which that one links.
func checkConfinedLayer(t *testing.T, layer []byte) {
	c := realCache(t, Config{ImageBytes: 1 << 20, ImageFiles: 64})
	beside := t.TempDir()
	if err := os.WriteFile(filepath.Join(beside, "kept"), []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}

	lower := layerOf(t, file("a/x", "1"), special(tar.TypeSymlink, "out", beside))
	base := acquire(t, c, lower)
	defer base.Release()
	before := listing(base.Layers()[0])

	a, v := attemptWith(lower, layer)
	c.apply = func(ctx context.Context, o *order, layer io.Reader) (report, error) {
		r, err := applyInHelper(ctx, o, layer)
		if err != nil {
			t.Errorf("the helper wrote no report: %v", err)
		}
		return r, err
	}
	if img, err := c.Acquire(t.Context(), a, v); err == nil {
		defer img.Release()
		checkHarmlessFiles(t, img.Layers()[1])
	}

	if got := listing(beside); got != "kept=1" {
		t.Errorf("the directory outside the image has %q", got)
	}
	if got := listing(base.Layers()[0]); got != before {
		t.Errorf("the lower layer has %q, want %q", got, before)
	}
}

// checkHarmlessFiles allows character devices, because an overlay records removals with them.
func checkHarmlessFiles(t *testing.T, root string) {
	const forbidden = fs.ModeSetuid | fs.ModeSetgid | fs.ModeNamedPipe | fs.ModeDevice

	filepath.Walk(root, func(name string, info fs.FileInfo, err error) error {
		if err != nil || info.Mode()&fs.ModeCharDevice != 0 { // an error: the name is too long outside the image
			return nil
		}
		if info.Mode()&forbidden != 0 || info.Mode()&0o400 == 0 {
			t.Errorf("%q has the mode %v", name, info.Mode())
		}
		return nil
	})
}
