package filetree

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"testing"
	"time"
)

// archiveOf returns a tar archive whose files consist of the letter x.
func archiveOf(t *testing.T, headers ...tar.Header) string {
	t.Helper()
	var b strings.Builder
	w := tar.NewWriter(&b)
	for _, h := range headers {
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		w.Write(bytes.Repeat([]byte("x"), int(h.Size)))
	}
	w.Close()
	return b.String()
}

func gzipOf(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func TestArchiveIsUnchangedAfterItsWayThroughATree(t *testing.T) {
	entries := []tar.Header{
		{Name: "empty/", Typeflag: tar.TypeDir, Mode: 0o700},
		{Name: "bin/run", Mode: 0o755, Size: 700, ModTime: time.Unix(1e9, 0)},
		{Name: "hard", Typeflag: tar.TypeLink, Linkname: "bin/run"},
		{Name: "soft", Typeflag: tar.TypeSymlink, Linkname: "bin/run"},
		{Name: strings.Repeat("é", 100), Mode: 0o644},
	}
	ignored := []tar.Header{{Typeflag: tar.TypeXGlobalHeader}, {Name: "./", Typeflag: tar.TypeDir}, {Name: "/", Typeflag: tar.TypeDir}}
	sent := archiveOf(t, append(ignored, entries...)...)

	for name, body := range map[string]string{"plain": sent, "padded": sent + strings.Repeat("\x00", 9000), "gzip": gzipOf(sent)} {
		var packed, back bytes.Buffer
		if err := FromTar(&packed, strings.NewReader(body)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		r := NewReader(&packed)
		w := NewTarWriter(&back)
		for e, _, err := r.Next(); err != io.EOF; e, _, err = r.Next() {
			if err := errors.Join(err, w.Add(&e, r)); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		if err := w.Close(); err != nil || back.String() != archiveOf(t, entries...) {
			t.Errorf("%s: the archive has changed (%v)", name, err)
		}
	}
}

func TestInvalidArchiveIsOneLine(t *testing.T) {
	file := tar.Header{Name: "a", Size: 512}
	link := tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/elsewhere"}
	whole := archiveOf(t, file)
	zipped := gzipOf(whole)

	for _, c := range []struct{ name, body, want string }{
		{"empty", "", "is truncated"},
		{"text", strings.Repeat("text", 500), "invalid header"},
		{"cut in a file", whole[:600], "is truncated"},
		{"cut after a file", whole[:1024], "is truncated"},
		{"wrong sum", zipped[:len(zipped)-8] + "12345678", "checksum"},
		{"two archives", whole + whole, "expected a single archive"},
		{"parent", archiveOf(t, tar.Header{Name: "d/../../a\n"}), "points outside the work directory"},
		{"absolute", archiveOf(t, tar.Header{Name: "/a"}), "points outside the work directory"},
		{"pipe", archiveOf(t, tar.Header{Name: "a", Typeflag: tar.TypeFifo}), "a named pipe"},
		{"device", archiveOf(t, tar.Header{Name: "a", Typeflag: tar.TypeChar}), "a device"},
		{"twice", archiveOf(t, file, tar.Header{Name: "./a"}), "appears twice"},
		{"below a link", archiveOf(t, link, tar.Header{Name: "a/b/c"}), "isn't a directory"},
		{"link in place of a directory", archiveOf(t, tar.Header{Name: "a/b"}, link), "appears twice"},
		{"link without target", archiveOf(t, tar.Header{Name: "a", Typeflag: tar.TypeSymlink}), "is 0 bytes long"},
		{"hard link outside", archiveOf(t, tar.Header{Name: "a", Typeflag: tar.TypeLink, Linkname: "../b"}), "an earlier file"},
	} {
		got := fmt.Sprint(FromTar(io.Discard, strings.NewReader(c.body)))
		if !strings.Contains(got, c.want) || strings.Contains(got, "\n") {
			t.Errorf("%s: FromTar = %q, want one line with %q", c.name, got, c.want)
		}
	}
}

func TestWrittenArchiveLeadsNowhereOutside(t *testing.T) {
	for _, e := range []Entry{{Name: "../a"}, {Name: "a", Mode: fs.ModeSymlink, Target: "../b"}, {Name: "a", Same: "b"}} {
		if err := NewTarWriter(io.Discard).Add(&e, nil); err == nil {
			t.Errorf("Add(%+v) = nil, want an error", e)
		}
	}
}
