package filetree

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/bounds"
)

// sample returns a tree with an entry of each kind.
func sample(t testing.TB) []byte {
	t.Helper()
	var b bytes.Buffer
	w := NewWriter(&b)
	file := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(file, []byte("content"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	at := time.Unix(1_600_000_000, 123)
	_, ferr := w.File(&Entry{Name: "d/f\xfc", Mode: 0o640, ModTime: at, Size: 7}, f)
	if err := errors.Join(w.Add(&Entry{Name: "d", Mode: fs.ModeDir | 0o500, ModTime: at}), ferr, w.Add(&Entry{Name: "l", Mode: fs.ModeSymlink, Target: "d/x"}),
		w.Add(&Entry{Name: "h", Same: "d/f\xfc"}), w.Add(&Entry{Name: "big", Size: 1 << 40, Apart: true}),
		w.head(&head{Name: "holes", Mode: 0o600, Size: 1 << 20, Holes: true, Data: []int64{4096, 0}}), w.Note("x was left out")); err != nil {
		t.Fatal(err)
	}
	return append(b.Bytes(), 0)
}

// A truncated tree must not pass for a complete one.
func TestTruncatedTreeIsAnError(t *testing.T) {
	var b bytes.Buffer
	w := NewWriter(&b)
	if err := errors.Join(w.Add(&Entry{Name: "a", Mode: 0o600}), w.Add(&Entry{Name: "b", Mode: 0o600}), w.Close()); err != nil {
		t.Fatal(err)
	}
	for n := range b.Len() {
		r := NewReader(bytes.NewReader(b.Bytes()[:n]))
		err := error(nil)
		for err == nil {
			_, _, err = r.Next()
		}
		if !errors.Is(err, ErrBad) {
			t.Errorf("%d of %d bytes: %v, want ErrBad", n, b.Len(), err)
		}
	}
}

func TestUnpackWritesNothingOutside(t *testing.T) {
	for name, e := range map[string]*Entry{
		"a name outside": {Name: "../x", Mode: 0o600}, "an absolute name": {Name: "/x", Mode: 0o600}, "the directory": {Name: ".", Mode: fs.ModeDir},
		"a link to a file outside": {Name: "x", Same: "../x"}, "a device": {Name: "x", Mode: fs.ModeDevice}, "below a link": {Name: "out/x", Mode: 0o600},
	} {
		base := t.TempDir()
		if err := errors.Join(os.Mkdir(base+"/in", 0o700), os.Mkdir(base+"/other", 0o700), os.Symlink("../other", base+"/in/out")); err != nil {
			t.Fatal(err)
		}
		root, err := os.OpenRoot(base + "/in")
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		var b bytes.Buffer
		w := NewWriter(&b)
		if err := errors.Join(w.Add(e), w.Close()); err != nil {
			t.Fatal(err)
		}
		u := NewUnpacker(root)
		u.Outside = true
		err = u.Unpack(t.Context(), &b, ".")
		if err = errors.Join(err, u.Finish()); err == nil || strings.ContainsAny(err.Error(), "\x00\x1b") {
			t.Errorf("%s: Unpack = %v, want an error", name, err)
		}
		if left, _ := os.ReadDir(base + "/other"); len(left) > 0 {
			t.Errorf("%s: %v was written outside", name, left)
		}
	}
}

// FuzzUnpack unpacks malformed and malicious trees. Nothing is written outside of the directory.
func FuzzUnpack(f *testing.F) {
	f.Add(sample(f), true)
	f.Add(sample(f), false)
	f.Add([]byte{0}, false)
	f.Add([]byte{1, 0xc0, 0}, false)
	f.Fuzz(func(t *testing.T, b []byte, replace bool) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		base := t.TempDir()
		if err := os.Mkdir(base+"/in", 0o700); err != nil {
			t.Fatal(err)
		}
		root, err := os.OpenRoot(base + "/in")
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		u := NewUnpacker(root)
		u.Replace, u.Outside = replace, !replace
		if err := errors.Join(u.Unpack(t.Context(), bytes.NewReader(b), "."), u.Finish()); err != nil && err != io.EOF && len(err.Error()) > 8<<10 {
			t.Errorf("%q: %v", b, err)
		}
		if entries, err := os.ReadDir(base); err != nil || len(entries) != 1 {
			t.Errorf("%q wrote %v, %v", b, entries, err)
		}
		filepath.WalkDir(base, func(p string, d fs.DirEntry, err error) error { // so that TempDir can be removed
			if d != nil && d.IsDir() {
				os.Chmod(p, 0o700)
			}
			return nil
		})
	})
}

func TestPatternMatchesFileOrDirectoryAboveIt(t *testing.T) {
	for pattern, want := range map[string]bool{
		"d/e/f.txt": true, "d": true, "./d/": true, "*": true, "d/*/*.txt": true, "**/f.txt": true,
		"f.txt": false, "*.txt": false, "d/e/f": false, "e": false, "d/e/f.txt/g": false,
	} {
		if got := Matches(pattern, "d/e/f.txt"); got != want {
			t.Errorf("Matches(%q, d/e/f.txt) = %v, want %v", pattern, got, want)
		}
	}
}

func TestFileHasZerosInItsHoles(t *testing.T) {
	var b bytes.Buffer
	if err := NewWriter(&b).head(&head{Name: "holes", Mode: 0o600, Size: 9, Holes: true, Data: []int64{1, 2, 6, 1}}); err != nil {
		t.Fatal(err)
	}
	b.WriteString("abc")
	r := NewReader(&b)
	e, _, err := r.Next()
	if err != nil {
		t.Fatal(err)
	}
	const want = "\x00ab\x00\x00\x00c\x00\x00"
	if got, err := io.ReadAll(r.File(&e)); err != nil || string(got) != want {
		t.Errorf("File has %q, %v; want %q", got, err, want)
	}
}
