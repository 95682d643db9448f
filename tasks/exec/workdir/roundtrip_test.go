//go:build linux

package workdir_test

import (
	"bytes"
	"flag"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/suite"
)

var trees = flag.Int("trees", suite.Amount(5, 200), "how many directories go to a worker and back")

// randomTree makes a directory with files of all kinds.
type randomTree struct {
	*rand.Rand
	t     *testing.T
	files []string // paths
	dirs  []string
}

func (r *randomTree) name() string {
	const odd = "ab \t\n\x01\xfc\xff\"'\\:*?[]-.{}ü"
	for {
		b := make([]byte, 1+r.IntN(8))
		for i := range b {
			b[i] = odd[r.IntN(len(odd))]
		}
		if s := string(b); s != "." && s != ".." {
			return s
		}
	}
}

func (r *randomTree) ok(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

func (r *randomTree) fill(dir string, depth int) {
	r.dirs = append(r.dirs, dir)
	for range r.IntN(6) {
		p := filepath.Join(dir, r.name())
		if _, err := os.Lstat(p); err == nil {
			continue
		}
		switch n := r.IntN(12); {
		case n < 3 && depth < 4:
			r.ok(os.Mkdir(p, 0o700))
			r.fill(p, depth+1)
			continue
		case n == 3:
			r.ok(syscall.Mkfifo(p, 0o600))
			continue
		case n == 4:
			r.ok(os.Symlink([]string{"a", "../b", "/etc/hostname", "../../../../x", "\xfc", "."}[r.IntN(6)], p))
		case n == 5 && len(r.files) > 0:
			r.ok(os.Link(r.files[r.IntN(len(r.files))], p))
			continue
		case n == 6: // with holes
			f, err := os.Create(p)
			r.ok(err)
			r.ok(f.Truncate(int64(r.IntN(1 << 18))))
			for range r.IntN(3) {
				_, err := f.WriteAt([]byte("data"), int64(r.IntN(1<<18)))
				r.ok(err)
			}
			r.ok(f.Close())
			r.files = append(r.files, p)
		default:
			size := r.IntN(3000)
			if r.IntN(40) == 0 {
				size = 1<<20 + r.IntN(9)
			}
			r.ok(os.WriteFile(p, bytes.Repeat([]byte{byte(size)}, size), 0o600))
			r.files = append(r.files, p)
		}
	}
}

func (r *randomTree) dress() {
	at := func() time.Time { return time.Unix(r.Int64N(4e9)-1e9, r.Int64N(1e9)) }
	for _, p := range r.files {
		r.ok(os.Chmod(p, fs.FileMode(r.IntN(0o1000))))
		r.ok(os.Chtimes(p, at(), at()))
	}
	for _, p := range slices.Backward(r.dirs) {
		r.ok(os.Chtimes(p, at(), at()))
		r.ok(os.Chmod(p, fs.FileMode(r.IntN(0o1000))))
	}
}

// look describes the files below a directory, by name.
func look(t *testing.T, top string) map[string]string {
	got := map[string]string{}
	inodes := map[uint64]string{}
	err := filepath.WalkDir(top, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(top, p)
		st, err := os.Lstat(p)
		if err != nil {
			return err
		}
		text := fmt.Sprint(st.Mode(), st.ModTime().UnixNano())
		switch sys := st.Sys().(*syscall.Stat_t); {
		case st.Mode().IsRegular():
			first := inodes[sys.Ino]
			if first == "" {
				inodes[sys.Ino] = name
				b, err := os.ReadFile(p)
				if err != nil {
					return err
				}
				first = fmt.Sprint(len(b), crc32.ChecksumIEEE(b), " sparse: ", sys.Blocks*512 < int64(len(b))/2)
			}
			text += " " + first
		case st.Mode().Type() == fs.ModeSymlink:
			to, _ := os.Readlink(p)
			text += " " + to
		}
		got[name] = text
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// A directory that travels to a worker and back is the same, except for files that the notes
// name.
func TestRandomTreesReturnUnchanged(t *testing.T) {
	suite.Requires(t, suite.Owners)
	for seed := range *trees {
		dir := t.TempDir()
		here := filepath.Join(dir, "here")
		if err := os.Mkdir(here, 0o700); err != nil {
			t.Fatal(err)
		}
		r := &randomTree{Rand: rand.New(rand.NewPCG(uint64(seed), 16)), t: t}
		r.fill(here, 0)
		r.dress()
		want := look(t, here)
		back, notes := thereAndBack(t, here, dir)
		for _, n := range notes {
			if !strings.Contains(n, "skipped ") && !strings.Contains(n, "outside") {
				t.Errorf("tree %d: %q", seed, n)
			}
		}
		got := look(t, back)
		for name := range want {
			left := slices.ContainsFunc(notes, func(n string) bool {
				return strings.HasPrefix(n, "skipped "+filepath.Join(here, name)+": it is a named pipe") ||
					strings.HasPrefix(n, fmt.Sprintf("skipped output %q: it is a symbolic link", path.Join("t", name)))
			})
			if _, there := got[name]; left != there && got[name] != want[name] && !left {
				t.Errorf("tree %d: %q came back as\n%s, was\n%s", seed, name, got[name], want[name])
			} else if left == there {
				t.Errorf("tree %d: %q is there: %v, said to be left out: %v", seed, name, there, left)
			}
			delete(got, name)
		}
		if len(got) > 0 {
			t.Errorf("tree %d: there are also: %q", seed, got)
		}
		if t.Failed() {
			return
		}
		os.RemoveAll(dir)
	}
}

func thereAndBack(t *testing.T, here, dir string) (back string, notes []string) {
	t.Helper()
	var b bytes.Buffer
	w := filetree.NewWriter(&b)
	p := filetree.NewPacker(w)
	p.Note = func(s string) { notes = append(notes, s) }
	if err := p.Add(here, "t"); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	a := attempt(&tasks.Task{Tree: &tasks.Content{Inline: b.Bytes()}, Outputs: []string{"t"}, PackOutputs: true}, nil)
	d := mustCreate(t, a)
	defer d.Remove()
	if err := d.Place(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	out, err := d.Collect(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "back"), 0o700); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(filepath.Join(dir, "back"))
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	u := filetree.NewUnpacker(root)
	u.Replace = true
	last := len(out.Files) - 1
	if out.Files[last].Mode != tasks.TreeMode {
		t.Fatalf("the last output is %+v, want the tree", out.Files[last])
	}
	if err := u.Unpack(t.Context(), bytes.NewReader(out.Files[last].Inline), "."); err != nil {
		t.Fatal(err)
	}
	for _, f := range out.Files[:last] {
		if err := u.File(f.Name, fs.FileMode(f.Mode), bytes.NewReader(f.Inline), f.Len()); err != nil {
			t.Fatal(err)
		}
	}
	if err := u.Finish(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "back", "t"), append(notes, u.Notes()...)
}
