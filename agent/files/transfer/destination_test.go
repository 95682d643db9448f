//go:build unix

package transfer

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/tree"
)

// taskWithLink returns a task whose only result is a symbolic link.
func taskWithLink(t *testing.T, name, target string) *api.TaskStatus {
	t.Helper()
	return taskWithEntry(t, &tree.Entry{Name: name, Mode: os.ModeSymlink | 0o777, Target: target})
}

// taskWithEntry returns a task whose results are a tree with one entry.
func taskWithEntry(t *testing.T, e *tree.Entry) *api.TaskStatus {
	t.Helper()
	var packed bytes.Buffer
	w := tree.NewWriter(&packed)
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
				w := &ResultWriter{FileWriter: FileWriter{Dir: dir}, Swept: map[string]bool{}}
				_, err := w.WritePlaces(t.Context(), task, places, "", []string{pattern})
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
			if err == nil || missing == nil {
				t.Errorf("write(%s) = %v, and %s exists: %t; want an error and no file",
					later.task.Outputs[0].Name, err, later.outside, missing == nil)
			}
		}
	})
}

func TestResultFollowsLinkInsideItsPlace(t *testing.T) {
	forEachKindOfPlace(t, func(t *testing.T, dir string, write func(*api.TaskStatus) error) {
		runs := []*api.TaskStatus{taskWithFiles("out/a/d/x"), taskWithLink(t, "out/a/link", "d"), taskWithFiles("out/a/link/x")}
		for _, task := range runs {
			if err := write(task); err != nil {
				t.Fatal(err)
			}
		}
		wantContents(t, filepath.Join(dir, "out/a/d"), map[string]string{"x": "out/a/link/x"})
	})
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
