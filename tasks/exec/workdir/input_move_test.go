package workdir_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// movable is content with a MoveTo method, which moves nothing if fixed is set.
type movable struct {
	io.Reader
	path  string
	fixed bool
}

func (m *movable) Close() error { return nil }

func (m *movable) MoveTo(path string) (bool, error) {
	if m.fixed {
		return false, nil
	}
	return true, os.Rename(m.path, path)
}

func (m *movable) Surrender(path string) (bool, error) { return true, os.Rename(m.path, path) }

// moving makes an attempt whose blobs are files; those whose names begin with
// "stays" cannot be moved.
func moving(t *testing.T, task *tasks.Task) *execution.Attempt {
	dir := t.TempDir()
	a := attempt(task, nil)
	a.Open = func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
		path := filepath.Join(dir, c.Blob)
		if err := os.WriteFile(path, []byte(c.Blob), 0o600); err != nil {
			return nil, err
		}
		return &movable{strings.NewReader(c.Blob), path, strings.HasPrefix(c.Blob, "stays")}, nil
	}
	return a
}

func blob(name, content string, mode uint32) tasks.Input {
	return tasks.Input{Name: name, Mode: mode, Content: tasks.Content{Blob: content, Size: int64(len(content))}}
}

func TestInputsMoveIfTheyCan(t *testing.T) {
	a := moving(t, &tasks.Task{Inputs: []tasks.Input{
		blob("a", "goes 1", 0), blob("d/e/b", "goes 2", 0o755), blob("d/c", "stays 3", 0o600)}})
	d := mustCreate(t, a)
	if err := d.Place(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a": "-rw-r--r-- goes 1", "d/e/b": "-rwxr-xr-x goes 2", "d/c": "-rw------- stays 3"} {
		b, err := os.ReadFile(filepath.Join(d.Path(), name))
		st, serr := os.Stat(filepath.Join(d.Path(), name))
		if err != nil || serr != nil || st.Mode().String()+" "+string(b) != want {
			t.Errorf("%s is %v %q, %v, want %s", name, st.Mode(), b, err, want)
		}
	}
	if left, err := os.ReadDir(d.Path()); err != nil || len(left) != 3 { // and .tmp
		t.Errorf("the directory has %v, %v, want a, d and .tmp", left, err)
	}
}

func TestInputMovesIfItsCopyFillsTheDisk(t *testing.T) {
	const content = "too large for two copies"
	path := filepath.Join(t.TempDir(), "blob")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	a := attempt(&tasks.Task{Inputs: []tasks.Input{blob("d/a", content, 0)}}, nil)
	a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
		failing := io.MultiReader(strings.NewReader(content[:3]), iotest.ErrReader(syscall.ENOSPC))
		return &movable{failing, path, true}, nil
	}

	d := mustCreate(t, a)
	if err := d.Place(t.Context(), a); err != nil {
		t.Fatalf("Place = %v", err)
	}
	if b, err := os.ReadFile(filepath.Join(d.Path(), "d", "a")); string(b) != content {
		t.Errorf("the input is %q, %v; want %q", b, err, content)
	}
}

func TestMovedInputsStayInTheDirectory(t *testing.T) {
	outside := t.TempDir()
	for _, c := range []struct {
		name string
		in   tasks.Input
		want tasks.Code
	}{
		{"name that is taken", blob("a", "goes", 0), tasks.BadInput},
		{"through a link", blob("link/x", "goes", 0), tasks.BadInput},
		{"over a link", blob("link", "goes", 0), tasks.BadInput},
		{"another size", tasks.Input{Name: "b", Content: tasks.Content{Blob: "goes", Size: 5}}, tasks.Internal},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := moving(t, &tasks.Task{Inputs: []tasks.Input{c.in}})
			d := mustCreate(t, a)
			// A repository can have such files.
			if err := os.Symlink(outside, filepath.Join(d.Path(), "link")); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(d.Path(), "a"), []byte("old"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := d.Place(t.Context(), a); code(err) != c.want {
				t.Errorf("Place = %v, want code %v", err, c.want)
			}
			if b, err := os.ReadFile(filepath.Join(d.Path(), "a")); err != nil || string(b) != "old" {
				t.Errorf("what was there is %q, %v", b, err)
			}
			if left, err := os.ReadDir(outside); err != nil || len(left) > 0 {
				t.Errorf("outside: %v, %v", left, err)
			}
		})
	}
}

// Other tasks of the user can replace a directory that belongs to the user before an input
// arrives.
func TestInputsAreCopiedIntoDirectoryOfAnotherUser(t *testing.T) {
	outside := t.TempDir()
	a := moving(t, &tasks.Task{Inputs: []tasks.Input{blob("a", "goes", 0)}})
	d := mustCreate(t, a)
	if err := os.Mkdir(filepath.Join(d.Path(), "tree"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := d.Give(os.Getuid(), os.Getgid()); err != nil {
		t.Fatal(err)
	}
	tree, err := d.Sub("tree")
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	if err := os.Rename(tree.Path(), tree.Path()+".away"); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(outside, tree.Path()); err != nil {
		t.Fatal(err)
	}
	if err := tree.Place(t.Context(), a); err != nil {
		t.Errorf("Place into the directory that was moved = %v", err)
	}
	if b, err := os.ReadFile(filepath.Join(tree.Path()+".away", "a")); err != nil || string(b) != "goes" {
		t.Errorf("the input is %q, %v", b, err)
	}
	if left, err := os.ReadDir(outside); err != nil || len(left) > 0 {
		t.Errorf("outside: %v, %v", left, err)
	}
}
