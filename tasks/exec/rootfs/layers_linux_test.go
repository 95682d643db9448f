package rootfs

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/test/harness/suite"
)

func gzipped(b []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(b)
	w.Close()
	return out.Bytes()
}

func zstded(b []byte) []byte {
	w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	return w.EncodeAll(b, nil)
}

func TestUpperLayersChangeLowerOnes(t *testing.T) {
	c := realCache(t, Config{})
	lower := gzipped(layerOf(t, file("a/x", "1"), file("a/sub/y", "2"), file("b", "3"), special(tar.TypeSymlink, "l", "/a")))

	for name, tc := range map[string]struct {
		upper []entry
		want  string
	}{
		"whiteouts": {
			[]entry{file("./a/.wh.sub", ""), file(".wh.b", ""), file("no/.wh.such", "")},
			"a/ a/x=1 l>/a",
		},
		"whiteouts spare their own layer": {
			[]entry{file("a/sub/new", "4"), file("a/.wh..wh..opq", ""), file("b", "5"), file(".wh.b", "")},
			"a/ a/sub/ a/sub/new=4 b=5 l>/a",
		},
		"files and directories replace each other": {
			[]entry{file("a", "4"), file("b/z", "5"), special(tar.TypeDir, "l/", "")},
			"a=4 b/ b/z=5 l/",
		},
		"a link to a directory is followed": {
			[]entry{file("l/new", "4"), file("a/.wh..wh..opq", "")},
			"a/ a/new=4 b=3 l>/a",
		},
		"a hard link keeps the replaced file": {
			[]entry{special(tar.TypeLink, "h", "b"), special(tar.TypeLink, "h", "h"), file("b", "4"), file(".wh.a", "")},
			"b=4 h=3 l>/a",
		},
		"a new directory hides the one that was removed": {
			[]entry{file(".wh.a", ""), file("a/new", "4")},
			"a/ a/new=4 b=3 l>/a",
		},
		"the root is opaque": {
			[]entry{file("new", "4"), file(".wh..wh..opq", "")},
			"new=4",
		},
		"devices and pipes are left out": {
			[]entry{special(tar.TypeChar, "b", ""), special(tar.TypeLink, "h", "b"), special(tar.TypeFifo, "a", "")},
			"l>/a",
		},
	} {
		t.Run(name, func(t *testing.T) {
			img := acquire(t, c, lower, zstded(layerOf(t, tc.upper...)))
			if got := merged(t, img); got != tc.want {
				t.Errorf("the image has %q, want %q", got, tc.want)
			}
		})
	}
}

func TestImageWithTheMostLayers(t *testing.T) {
	suite.Thorough(t)
	c := realCache(t, Config{})

	var layers [][]byte
	for n := range tasks.MaxLayers {
		layers = append(layers, layerOf(t, file(fmt.Sprint("d/.wh.", n-1), ""), file(fmt.Sprint("d/", n), "x")))
	}

	if got, want := merged(t, acquire(t, c, layers...)), fmt.Sprintf("d/ d/%d=x", tasks.MaxLayers-1); got != want {
		t.Errorf("the image has %q, want %q", got, want)
	}
}

func TestUpperLayerFitsALowerOneThatWasUnpackedAgain(t *testing.T) {
	c := realCache(t, Config{})
	lower := layerOf(t, file("a/x", "1"), file("a/y", "2"), file("b", "3"))
	upper := layerOf(t, file("a/.wh.x", ""), special(tar.TypeLink, "h", "b"))

	img := acquire(t, c, lower, upper)
	img.Release()
	os.Remove(filepath.Join(img.Layers()[0], "a", "y"))

	if got, want := merged(t, acquire(t, c, lower, upper)), "a/ a/y=2 b=3 h=3"; got != want {
		t.Errorf("the image has %q, want %q", got, want)
	}
}

func TestFilesHaveOneOwnerAndNoSetIDBits(t *testing.T) {
	c := realCache(t, Config{})

	program := file("dir/su", "x")
	program.Mode = 0o6111
	program.Uid = 7
	program.ModTime = time.Unix(1e9, 0)
	closed := special(tar.TypeDir, "dir/", "")
	closed.Mode = 0o555
	closed.ModTime = program.ModTime

	root := acquire(t, c, layerOf(t, closed, program)).Layers()[0]
	for name, mode := range map[string]os.FileMode{"dir": os.ModeDir | 0o755, "dir/su": 0o511} {
		st, err := os.Stat(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}

		uid := int(st.Sys().(*syscall.Stat_t).Uid)
		if st.Mode() != mode || uid != c.uid || uid == 0 || !st.ModTime().Equal(program.ModTime) {
			t.Errorf("%s has %v, user %d, %v; want %v, user %d, %v", name, st.Mode(), uid, st.ModTime(), mode, c.uid, program.ModTime)
		}
	}
}

func TestSymbolicLinksDoNotLeadOutOfTheImage(t *testing.T) {
	c := realCache(t, Config{})
	host := t.TempDir()
	os.Chmod(filepath.Dir(host), 0o755)
	os.Chmod(host, 0o777)
	os.WriteFile(filepath.Join(host, "kept"), []byte("1"), 0o666)

	acquire(t, c, layerOf(t,
		special(tar.TypeSymlink, "abs", host),
		special(tar.TypeSymlink, "rel", strings.Repeat("../", 20)+host),
		file("abs/.wh.kept", ""),
		file("abs/new", "2"),
		file("rel/kept", "3"),
	))
	if got := listing(host); got != "kept=1" {
		t.Errorf("the directory of the host has %q, want it unchanged", got)
	}
}

func TestBadLayerFailsWithOneLineAndIsNotKept(t *testing.T) {
	c := realCache(t, Config{ImageBytes: 1 << 20, ImageFiles: 5})
	good := layerOf(t, file("a", strings.Repeat("a", 600<<10)))
	small := layerOf(t, file("b", strings.Repeat("b", 2000)))
	badSum := gzipped(small)
	badSum[len(badSum)-6] ^= 1

	for name, tc := range map[string]struct {
		layer []byte
		want  string
	}{
		"no archive":       {bytes.Repeat([]byte("text"), 500), "is damaged (expected a plain, gzip or zstd tar archive"},
		"cut":              {small[:1000], "is damaged (it is truncated)"},
		"cut zstd":         {zstded(small)[:30], "is damaged (it is truncated)"},
		"checksum":         {badSum, "is damaged (gzip: invalid checksum)"},
		"link to nothing":  {layerOf(t, special(tar.TypeLink, "h", "x")), `is damaged (the hard link "/h" doesn't point to a file)`},
		"name outside":     {layerOf(t, file("a/../../x\n", "")), `contains a path that points outside the image ("a/../../x\n")`},
		"link outside":     {layerOf(t, special(tar.TypeLink, "h", "../size")), `contains a path that points outside the image ("../size")`},
		"whiteout outside": {layerOf(t, file(".wh...", "")), `contains a path that points outside the image ("/.wh...")`},
		"bytes":            {gzipped(good), "puts the image over the limit of 1.0 MiB"},
		"padding":          {gzipped(make([]byte, 2<<20)), "puts the image over the limit of 1.0 MiB"},
		"files":            {layerOf(t, file("1/2/3/4/5", "")), "puts the image over the limit of 5 files"},
	} {
		t.Run(name, func(t *testing.T) {
			a, v := attemptWith(good, tc.layer)
			_, err := c.Acquire(t.Context(), a, v)
			if err == nil {
				t.Fatal("Acquire succeeded")
			}

			out := process.Failure(t.Context(), err)
			want := "can't unpack image app:1: layer 2 of 2 " + tc.want
			if out.Code != tasks.SetupFailed || out.Fault != tasks.FaultStart || !strings.HasPrefix(out.Text, want) {
				t.Errorf("outcome = %v, %v, %q; want a failed setup with %q", out.Code, out.Fault, out.Text, want)
			}
			wantLayers(t, c, 1)
		})
	}
}

func TestLayerWithAnotherHashIsRejected(t *testing.T) {
	c := realCache(t, Config{})
	a, v := attemptWith(layerOf(t, file("a", "1")))
	a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(layerOf(t, file("a", "2")))), nil
	}

	if _, err := c.Acquire(t.Context(), a, v); err == nil || !strings.Contains(err.Error(), "its hash doesn't match") {
		t.Errorf("Acquire = %v, want an error about the hash", err)
	}
	wantLayers(t, c, 0)
}
