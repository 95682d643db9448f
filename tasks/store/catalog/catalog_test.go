package catalog

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"strings"
	"testing"
)

func dir(name string, children ...Entry) Entry {
	return Entry{Name: name, Mode: fs.ModeDir | 0o755, Children: children}
}

func link(name, target string) Entry { return Entry{Name: name, Mode: fs.ModeSymlink, Target: target} }

var sample = []Entry{
	link("bin", "usr/bin"),
	{Name: "lib", Mode: fs.ModeDir | 0o755, Content: Content{Sum: [32]byte{1}, Size: 9, Pack: 1, At: 2, Stored: 3}},
	dir("usr", Entry{Name: "empty", Mode: 0o644, Modified: -5}),
}

func TestCatalogKeepsItsFormat(t *testing.T) {
	want := "03" + "0362696e" + "03" + "00" + "077573722f62696e" +
		"036c6962" + "b60f" + "00" + "09" + "01" + strings.Repeat("00", 31) + "010203" +
		"03757372" + "b50f" + "00" + "01" + "05656d707479" + "900d" + "09" + "00"
	if got := fmt.Sprintf("%x", Encode(sample)); got != want {
		t.Errorf("Encode = %s, want %s", got, want)
	}
}

func TestNamesThatCouldLeaveADirectoryAreRejected(t *testing.T) {
	for _, entries := range [][]Entry{{dir("..")}, {dir("a/b")}, {dir("")}, {link("a", "/etc"), dir("a")}, {dir("b"), dir("a")}} {
		if _, err := Decode(Encode(entries)); !errors.Is(err, ErrBad) {
			t.Errorf("Decode of %v = %v, want ErrBad", entries, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Encode(sample))

	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := Decode(b)
		if err != nil {
			return
		}
		if again, err := Decode(Encode(entries)); err != nil || !reflect.DeepEqual(again, entries) {
			t.Errorf("after Encode, Decode = %v, %v; want %v", again, err, entries)
		}
	})
}

func FuzzReadListing(f *testing.F) {
	f.Add((&Listing{Sections: []Section{{Top: Encode(sample), Packs: map[int]Pack{1: {strings.Repeat("a", 64), 5}}}}}).Encode())

	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := ReadListing(bytes.NewReader(b))
		if err != nil {
			return
		}
		if _, err := ReadListing(bytes.NewReader(l.Encode())); err != nil {
			t.Errorf("after Encode, ReadListing = %v", err)
		}
	})
}

func TestPathsLeadThroughAllSectionsAndLinks(t *testing.T) {
	l := Listing{Sections: []Section{
		{Top: Encode([]Entry{dir("usr", dir("bin", link("loop", "loop"), link("sh", "../../bin/dash")))})},
		{Top: Encode([]Entry{link("bin", "/usr/bin"), dir("usr", dir("bin", Entry{Name: "dash"}))})},
	}}
	root, err := l.Root()
	if err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]string{"/bin/sh": "dash", "/bin/..": "usr", "/bin/loop": "", "/bin/dash/x": "", "/absent": ""} {
		got := ""
		if n, _ := root.Resolve(path, nil); n != nil {
			got = n.Name
		}
		if got != want {
			t.Errorf("%s leads to %q, want %q", path, got, want)
		}
	}
}

func TestExtractFindsDamage(t *testing.T) {
	data := bytes.Repeat([]byte("text "), 100)
	var frame bytes.Buffer
	Compress(&frame, bytes.NewReader(data))
	c := Packed{Hash: fmt.Sprintf("%x", sha256.Sum256(data)), Size: int64(len(data)), Stored: int64(frame.Len())}

	if err := Extract(io.Discard, bytes.NewReader(frame.Bytes()), &c); err != nil {
		t.Fatal(err)
	}

	damaged := bytes.Replace(frame.Bytes(), []byte("text"), []byte("test"), 1)
	for _, pack := range [][]byte{damaged, frame.Bytes()[:frame.Len()-1], nil} {
		if err := Extract(io.Discard, bytes.NewReader(pack), &c); !errors.Is(err, ErrDamaged) {
			t.Errorf("Extract of %x = %v, want ErrDamaged", pack, err)
		}
	}
}
