package filetree

import (
	"archive/tar"
	"bytes"
	"io"
	"io/fs"
	"strings"
	"testing"
)

// FuzzFromTar checks that an accepted archive gives a readable tree whose names stay inside. The test builds the last
// header itself, because random changes break its checksum.
func FuzzFromTar(f *testing.F) {
	f.Add("d/b", "d/a", byte(tar.TypeLink), []byte{})
	f.Add("./l", "../x", byte(tar.TypeSymlink), []byte{0})
	f.Add("d/a/../../..", "", byte(tar.TypeDir), []byte("x"))

	f.Fuzz(func(t *testing.T, name, link string, kind byte, rest []byte) {
		if len(name)+len(link)+len(rest) > 4<<10 {
			t.Skip("too long")
		}

		var archive, packed bytes.Buffer
		w := tar.NewWriter(&archive)
		w.WriteHeader(&tar.Header{Name: "d/a"})
		w.WriteHeader(&tar.Header{Name: name, Linkname: link, Typeflag: kind}) // an error leaves the entry out
		w.Close()
		archive.Write(rest)
		if FromTar(&packed, &archive) != nil {
			return
		}

		for r := NewReader(&packed); ; {
			e, _, err := r.Next()
			if err == io.EOF {
				return
			}
			if err != nil || !fs.ValidPath(strings.ToValidUTF8(e.Name, "x")) {
				t.Fatalf("Next = %+v, %v", e, err)
			}
		}
	})
}
