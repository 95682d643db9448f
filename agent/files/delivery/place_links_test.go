//go:build unix

package delivery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// wantNoLinkToOutside fails if name in dir resolves to a path outside of dir.
func wantNoLinkToOutside(t *testing.T, dir, name string) {
	t.Helper()
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		t.Fatal(err)
	}

	resolved, err := filepath.EvalSymlinks(filepath.Join(dir, name))
	if err == nil && !strings.HasPrefix(resolved, dir) {
		t.Errorf("%s leads to %s; want a path inside %s", name, resolved, dir)
	}
}

func writeToPlaces(t *testing.T, dir string, task *api.TaskStatus, places ...Place) error {
	var patterns []string
	for _, p := range places {
		patterns = append(patterns, p.Name)
	}

	w := newReceiver(t, Config{Dir: dir})
	_, err := w.Receive(t.Context(), task, Plan{Places: places, Outputs: patterns})
	return err
}

func TestLinksOfSeveralRunsDoNotCombineToLeadOutside(t *testing.T) {
	writers := map[string]func(t *testing.T, dir string, task *api.TaskStatus) error{
		"map": func(t *testing.T, dir string, task *api.TaskStatus) error { return writeToPlaces(t, dir, task) },
		"submit": func(t *testing.T, dir string, task *api.TaskStatus) error {
			_, err := newReceiver(t, Config{Dir: dir}).Receive(t.Context(), task, Plan{Confined: true})
			return err
		},
	}
	laterRuns := map[string]func(t *testing.T) *api.TaskStatus{
		"a target through a link": func(t *testing.T) *api.TaskStatus { return taskWithLink(t, "out", "d/up/..") },
		"a name through a link":   func(t *testing.T) *api.TaskStatus { return taskWithLink(t, "d/up/out", "..") },
		"a hard link to a link": func(t *testing.T) *api.TaskStatus {
			return taskWithEntry(t, &filetree.Entry{Name: "out", Mode: 0o644, Same: "d/up"})
		},
		"a link without a tree": func(*testing.T) *api.TaskStatus {
			task := taskWithFiles()
			task.Outputs = []api.OutputStatus{{Name: "d/up/out", Type: api.TypeSymlink, ContentBase64: []byte("..")}}
			return task
		},
	}

	for command, write := range writers {
		for kind, later := range laterRuns {
			t.Run(command+", "+kind, func(t *testing.T) {
				dir := t.TempDir()
				if err := write(t, dir, taskWithLink(t, "d/up", "..")); err != nil {
					t.Fatal(err)
				}

				t.Log("the later run:", write(t, dir, later(t)))
				wantNoLinkToOutside(t, dir, "out")
			})
		}
	}
}

func TestRenamedLinkDoesNotLeaveOutputDirectory(t *testing.T) {
	dir := t.TempDir()
	err := writeToPlaces(t, dir, taskWithLink(t, "build/out", ".."), Place{"build/out", filepath.Join(dir, "out")})
	if err == nil {
		t.Error("the link was accepted")
	}
	wantNoLinkToOutside(t, dir, "out")
}

func TestLinkOutsideOutputDirectoryLeadsOnlyToResults(t *testing.T) {
	dir, home := t.TempDir(), t.TempDir()
	places := []Place{{"lib.so", filepath.Join(home, "lib.so")}, {"lib.so.1", filepath.Join(home, "lib.so.1")}}

	if err := writeToPlaces(t, dir, taskWithLink(t, "lib.so", "lib.so.1"), places...); err != nil {
		t.Errorf("a link to another result: %v", err)
	}
	if err := writeToPlaces(t, dir, taskWithLink(t, "lib.so", ".ssh"), places...); err == nil {
		t.Error("a link to a neighbour of the results was accepted")
	}
	if target, err := os.Readlink(places[0].Here); target != "lib.so.1" {
		t.Errorf("the link leads to %q (%v); want lib.so.1", target, err)
	}
}

func TestLinkArrivesInDirectoryThatTheUserHasLinked(t *testing.T) {
	dir, scratch := t.TempDir(), t.TempDir()
	if err := os.Symlink(scratch, filepath.Join(dir, "out")); err != nil {
		t.Fatal(err)
	}
	place := Place{"out/latest", filepath.Join(dir, "out/latest")}

	if err := writeToPlaces(t, dir, taskWithLink(t, "out/latest", "run-1"), place); err != nil {
		t.Errorf("a link within the directory: %v", err)
	}
	if err := writeToPlaces(t, dir, taskWithLink(t, "out/latest", ".."), place); err == nil {
		t.Error("a link out of the directory was accepted")
	}
}
