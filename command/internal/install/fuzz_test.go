package install

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path"
	"path/filepath"
	"testing"
)

// FuzzArchive checks that hosts receive the program that was examined, and that a truncated download is rejected.
func FuzzArchive(f *testing.F) {
	for _, name := range []string{"release/scagent", "README"} {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		w.WriteHeader(&tar.Header{Name: name, Size: 4})
		io.WriteString(w, "\x7fELF")
		w.Close()
		f.Add(b.Bytes(), uint8(0))
		f.Add(b.Bytes(), uint8(1))
	}
	file := filepath.Join(f.TempDir(), "a"+archiveSuffix)

	f.Fuzz(func(t *testing.T, plain []byte, missing uint8) {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		w.Write(plain)
		w.Close()
		b.Truncate(max(0, b.Len()-int(missing)))
		if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}

		member, examined, err := unpackProgram(file)
		if err != nil {
			return
		}
		if missing > 0 || path.Base(member) != "scagent" {
			t.Fatalf("%q is accepted from an archive that lacks %d bytes", member, missing)
		}

		r, err := (&program{path: file, member: member}).open()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if sent, err := io.ReadAll(r); err != nil || !bytes.Equal(sent, examined) {
			t.Errorf("a host receives %.80q, %v; want %.80q", sent, err, examined)
		}
	})
}

// FuzzKindOfHost checks that a line end changes nothing, and that a further flag never lowers the level.
func FuzzKindOfHost(f *testing.F) {
	f.Add("Linux x86_64", "cx16 lahf_lm pni popcnt sse4_1 sse4_2", "ssse3")
	f.Add("Linux armv6l", "", "vfp")

	f.Fuzz(func(t *testing.T, uname, flags, more string) {
		plain := kindOfHost(uname, flags)
		if better := kindOfHost(uname+"\r\n", flags+" "+more); !better.runs(plain) {
			t.Errorf("%v cannot run a program for %v", better, plain)
		}
	})
}
