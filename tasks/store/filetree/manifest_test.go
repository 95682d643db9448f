package filetree

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// sampleManifest returns a tree, its manifest, and the data of its two members by hash.
func sampleManifest() (tree, manifest []byte, members map[string]string) {
	var packed bytes.Buffer
	w, m := NewWriter(&packed), NewManifestWriter()
	members = map[string]string{}

	dir := &Entry{Name: "d", Mode: fs.ModeDir | 0o755, ModTime: time.Unix(1e9, 0)}
	w.Add(dir)
	m.Add(dir)

	for _, files := range [][]string{{"one", "", "two"}, {strings.Repeat("large", 20_000)}} {
		for _, data := range files {
			e := &Entry{Name: "d/f" + data[:min(len(data), 3)], Mode: 0o644, ModTime: time.Unix(1e9, 5), NoPermissions: true}
			w.Bytes(e, []byte(data))
			m.AddFile(e, Layout{Size: e.Size}, sha256.Sum256([]byte(data)))
		}

		data := strings.Join(files, "")
		sum := sha256.Sum256([]byte(data))
		members[hex.EncodeToString(sum[:])] = data
		m.AddMember(Member{hex.EncodeToString(sum[:]), int64(len(data))})
	}

	w.Close()
	return packed.Bytes(), m.Encode(), members
}

// streamOf returns a Stream, and the sizes of the members that it has opened.
func streamOf(t *testing.T, manifest []byte, members map[string]string) (*Stream, *[]int64) {
	m, err := ParseManifest(manifest)
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	opened := new([]int64)
	s := NewStream(m.Size, func() (*Manifest, error) { return m, nil }, func(member Member) (*os.File, error) {
		*opened = append(*opened, member.Size)
		os.WriteFile(filepath.Join(dir, member.Hash), []byte(members[member.Hash]), 0o600)
		return os.Open(filepath.Join(dir, member.Hash))
	})

	t.Cleanup(func() { s.Close() })
	return s, opened
}

func TestStreamIsTheTree(t *testing.T) {
	tree, manifest, members := sampleManifest()
	s, _ := streamOf(t, manifest, members)
	if err := iotest.TestReader(s, tree); err != nil {
		t.Errorf("%.200s", err)
	}
}

func TestReaderOfAManifestOpensOnlyWhatItReads(t *testing.T) {
	_, manifest, members := sampleManifest()
	s, opened := streamOf(t, manifest, members)

	var two Extent
	for r := NewReader(s); ; {
		e, _, err := r.Next()
		if err != nil {
			break
		}
		if sum, isKnown := r.Sum(); isKnown && sum == sha256.Sum256([]byte("two")) && e.Name == "d/ftwo" {
			two = r.Extent()
		}
	}
	if len(*opened) > 0 || two == (Extent{}) {
		t.Fatalf("listing has opened members of %v bytes, and found the file at %v", *opened, two)
	}

	r := NewReader(Extract(s, []Extent{two}))
	r.Next()
	if data, err := io.ReadAll(r); string(data) != "two" || len(*opened) != 1 {
		t.Errorf("read %q, %v from members of %v bytes; want only the file's own", data, err, *opened)
	}
	if _, _, err := r.Next(); err != io.EOF {
		t.Errorf("after the extracted file, Next = %v", err)
	}
}

func TestShortMemberIsAnError(t *testing.T) {
	_, manifest, members := sampleManifest()
	for hash, data := range members {
		if len(data) > bufBytes {
			members[hash] = data[:len(data)-1]
		}
	}

	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	s, _ := streamOf(t, manifest, members)
	u := NewUnpacker(root)
	defer u.Finish()
	if err := u.Unpack(t.Context(), s, "."); err == nil {
		t.Error("Unpack has accepted a truncated file")
	}
}

// Jobs in the journal refer to trees by name, so neither the format nor the names may change.
func TestManifestKeepsItsFormat(t *testing.T) {
	const want = "ba5e0000000000000000145a35672b930a4c6348f722059f1c5ec5e57ee5ffff"
	_, manifest, _ := sampleManifest()

	name := TreeNameOf(manifest)
	if name != want && os.PathSeparator == '/' { // Windows sends other modes
		t.Errorf("the tree is called %s, want %s", name, want)
	}
	if file := ManifestName(name); !IsTreeName(name) || !IsManifestName(file) || IsManifestName(name) || IsTreeName(file) || TreeName(file) != name {
		t.Errorf("the names %s and %s don't lead to each other", name, file)
	}
}

// FuzzParseManifest checks that any accepted manifest describes a tree with the same entries.
func FuzzParseManifest(f *testing.F) {
	_, manifest, _ := sampleManifest()
	f.Add(manifest)
	for _, cut := range []int{0, 3, 40, len(manifest) - 20, len(manifest) - 1} {
		f.Add(manifest[:cut])
	}

	f.Fuzz(func(t *testing.T, encoded []byte) {
		m, err := ParseManifest(encoded)
		if err != nil || m.Size > 1<<20 {
			return
		}

		members := map[string]string{}
		for _, member := range m.Members {
			members[member.Hash] = strings.Repeat("x", max(int(member.Size), len(members[member.Hash])))
		}

		s, _ := streamOf(t, encoded, members)
		plain, listed := NewReader(struct{ io.Reader }{s}), NewReader(s)
		for err := error(nil); err != io.EOF; {
			want, _, _ := listed.Next()
			var got Entry
			if got, _, err = plain.Next(); err != nil && err != io.EOF || got.Name != want.Name || got.Size != want.Size {
				t.Fatalf("the tree has %+v, %v; the manifest has %+v", got, err, want)
			}
		}
	})
}
