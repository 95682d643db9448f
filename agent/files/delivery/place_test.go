//go:build unix

package delivery

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// taskWithLink returns a task whose only result is a symbolic link.
func taskWithLink(t *testing.T, name, target string) *api.TaskStatus {
	t.Helper()
	return taskWithEntry(t, &filetree.Entry{Name: name, Mode: os.ModeSymlink | 0o777, Target: target})
}

// taskWithEntry returns a task whose results are a tree with one entry.
func taskWithEntry(t *testing.T, e *filetree.Entry) *api.TaskStatus {
	t.Helper()
	var packed bytes.Buffer
	w := filetree.NewWriter(&packed)
	if err := w.Add(e); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	task := taskWithFiles()
	task.Outputs = []api.OutputStatus{{Type: api.TypeTree, ContentBase64: packed.Bytes()}}
	return task
}

// forEachKindOfPlace runs a test for each way to name out/a in the directory dir. Each call of write is a new run.
func forEachKindOfPlace(t *testing.T, test func(t *testing.T, dir string, write func(*api.TaskStatus) error)) {
	for kind, pattern := range map[string]string{"place": "out/a", "directory": "out/a", "pattern": "out/a/*"} {
		t.Run(kind, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "user")
			var places []Place
			if kind == "place" {
				places = []Place{{Name: "out/a", Here: filepath.Join(dir, "out/a")}}
			}

			test(t, dir, func(task *api.TaskStatus) error {
				w := newReceiver(t, Config{Dir: dir})
				_, err := w.Receive(t.Context(), task, Plan{Places: places, Outputs: []string{pattern}})
				return err
			})
		})
	}
}

func TestResultDoesNotLeaveItsPlaceThroughEarlierLink(t *testing.T) {
	forEachKindOfPlace(t, func(t *testing.T, dir string, write func(*api.TaskStatus) error) {
		if err := write(taskWithLink(t, "out/a/up", "../..")); err != nil {
			t.Fatal(err)
		}

		emptyDir := taskWithFiles()
		emptyDir.Outputs = []api.OutputStatus{{Name: "out/a/up/empty", Type: api.TypeDir, Mode: 0o755}}

		for _, later := range []struct {
			task    *api.TaskStatus
			outside string
		}{
			{taskWithFiles("out/a/up/x"), "x"},
			{emptyDir, "empty"},
			{taskWithLink(t, "out/a/up/higher", ".."), "higher"},
			{taskWithFiles("out/a/up/higher/x"), "../x"},
		} {
			err := write(later.task)
			_, missing := os.Lstat(filepath.Join(dir, later.outside))
			if err != nil || missing == nil {
				t.Errorf("write(%s) = %v, and %s exists: %t; want no error and no such file",
					later.task.Outputs[0].Name, err, later.outside, missing == nil)
			}
		}
	})
}

func TestDirectoryReplacesReturnedLink(t *testing.T) {
	forEachKindOfPlace(t, func(t *testing.T, dir string, write func(*api.TaskStatus) error) {
		runs := []*api.TaskStatus{taskWithFiles("out/a/d/x"), taskWithLink(t, "out/a/link", "d"), taskWithFiles("out/a/link/x")}
		for _, task := range runs {
			if err := write(task); err != nil {
				t.Fatal(err)
			}
		}
		wantContents(t, filepath.Join(dir, "out/a"), map[string]string{"d/x": "out/a/d/x", "link/x": "out/a/link/x"})
	})
}

func TestResultReplacesNoFileBehindReturnedLink(t *testing.T) {
	dir := t.TempDir()
	for _, task := range []*api.TaskStatus{taskWithFiles("raw/x"), taskWithLink(t, "clean", "raw")} {
		if err := writeToPlaces(t, dir, task); err != nil {
			t.Fatal(err)
		}
	}

	if err := writeToPlaces(t, dir, taskWithFiles("out"), Place{"out", filepath.Join(dir, "clean/x")}); err == nil {
		t.Error("the file was written")
	}
	wantContents(t, filepath.Join(dir, "raw"), map[string]string{"x": "raw/x"})
}

func TestLinkWithoutMarkMustNotLeadToDirectoryOutside(t *testing.T) {
	marks := markReturned
	markReturned = func(string, time.Time) bool { return false }
	defer func() { markReturned = marks }()

	dir, archive := t.TempDir(), t.TempDir()
	if err := errors.Join(os.Symlink(archive, dir+"/raw"), os.WriteFile(archive+"/table", nil, 0o644)); err != nil {
		t.Fatal(err)
	}

	for target, arrives := range map[string]bool{"raw": false, "raw/later": false, "raw/table": true, "missing": true} {
		if err := writeToPlaces(t, dir, taskWithLink(t, "clean", target)); (err == nil) != arrives {
			t.Errorf("a link to %s: %v; want that it arrives: %t", target, err, arrives)
		}
	}
}

func TestOnlyNamesThatMatchPatternsAreWritten(t *testing.T) {
	w := newReceiver(t, Config{Dir: t.TempDir()})
	task := taskWithFiles("a.txt", ".a.txt", "Makefile", "out/.kept", "x/y/b.log", ".git/b.log")

	notes, err := w.Receive(t.Context(), task, Plan{Outputs: []string{"*.txt", "out/**", "**/*.log"}})

	if err == nil || len(notes) != 2 {
		t.Errorf("Write = %v, %v; want three files named", notes, err)
	}
	wantContents(t, w.cfg.Dir, map[string]string{"a.txt": "a.txt", "out/.kept": "out/.kept", "x/y/b.log": "x/y/b.log"})
}

func TestExistingDirectoryKeepsItsMode(t *testing.T) {
	for sent, want := range map[uint32]os.FileMode{0o755: 0o700, 0o775: 0o700} {
		dir := t.TempDir()
		if err := os.Mkdir(dir+"/d", 0o700); err != nil {
			t.Fatal(err)
		}

		err := writeFiles(t, newReceiver(t, Config{Dir: dir}), "", api.OutputStatus{Name: "d", Type: api.TypeDir, Mode: sent})

		if st, _ := os.Stat(dir + "/d"); err != nil || st.Mode().Perm() != want {
			t.Errorf("after a result with the mode %o, the directory has %v, %v; want %v", sent, st.Mode(), err, want)
		}
	}
}

func TestResultFollowsLinkThatTheUserNamed(t *testing.T) {
	forEachKindOfPlace(t, func(t *testing.T, dir string, write func(*api.TaskStatus) error) {
		elsewhere := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, "out"), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(elsewhere, filepath.Join(dir, "out/a")); err != nil {
			t.Fatal(err)
		}

		if err := write(taskWithFiles("out/a/x", "out/a/d/y")); err != nil {
			t.Fatal(err)
		}
		wantContents(t, elsewhere, map[string]string{"x": "out/a/x", "d/y": "out/a/d/y"})
	})
}

func TestOutputDirectoryIsWhereTheShellFindsIt(t *testing.T) {
	dir, far := t.TempDir(), t.TempDir()
	if err := errors.Join(os.Mkdir(far+"/s", 0o755), os.Symlink(far+"/s", dir+"/link")); err != nil {
		t.Fatal(err)
	}

	if err := writeToPlaces(t, dir+"/link/../out", taskWithFiles("a")); err != nil {
		t.Fatal(err)
	}
	wantContents(t, far, map[string]string{"out/a": "a"})
}
