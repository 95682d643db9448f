package projectdir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/changes"
)

func TestFindStoredPath(t *testing.T) {
	for _, c := range []struct {
		name, text string
		isFound    bool
	}{
		{"build/CMakeCache.txt", "CMAKE_HOME_DIRECTORY:INTERNAL=TOP\n", true},
		{".venv/bin/activate", "VIRTUAL_ENV='TOP/.venv'", true},
		{"Makefile", "CFLAGS = -ITOP/include", true},
		{"Makefile", "OTHER = TOP-old/include", false},
		{"Makefile", "OTHER = /mnt/backupTOP", false},
		{"build/CMakeCache.txt", "CMAKE_HOME_DIRECTORY:INTERNAL=/var/lib/scagent/project-0123-1/task/project", false},
		{"count.py", "glob('TOP/*.csv')", true},
		{"test.log", "TOP/a.c:1: warning", false},
	} {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		top := filepath.ToSlash(t.TempDir())

		file := filepath.Join(top, c.name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(c.text, "TOP", top)), 0o644); err != nil {
			t.Fatal(err)
		}

		l, err := Scan(tasks.Project{Path: top}, Options{Filter: &omit.Filter{}, Note: func(string) {}})
		if err != nil {
			t.Fatal(err)
		}
		if found, _ := l.FindStoredPath(); (found == c.name) != c.isFound && filepath.Separator == '/' {
			t.Errorf("FindStoredPath = %q for %s with %q", found, c.name, c.text)
		}
	}
}

func TestEditedFileIsSearchedAgain(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	top := filepath.ToSlash(t.TempDir())

	for _, text := range []string{"cd .", "cd " + top, "cd .."} {
		if err := os.WriteFile(filepath.Join(top, "run.sh"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}

		l, err := Scan(tasks.Project{Path: top}, Options{Filter: &omit.Filter{}, Note: func(string) {}})
		if err != nil {
			t.Fatal(err)
		}
		l.Project.SentAt = l.Project.SentAt.Add(time.Hour) // so that the file counts as settled

		want := strings.Contains(text, top)
		if found, _ := l.FindStoredPath(); (found != "") != want {
			t.Errorf("FindStoredPath = %q for %q", found, text)
		}
		if isRecorded := l.newPathSearch().wasSearched(&l.entries[0]); isRecorded == want && dirsend.ShowsWrites(l.entries[0].stamp, l.sourceOf(&l.entries[0]), l.Project.SentAt, changes.Devices{}) {
			t.Errorf("for %q, the file is recorded as free of the path: %v", text, isRecorded)
		}
	}
}

func TestWorkersBuildOutweighsAStrayFile(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	top := filepath.ToSlash(t.TempDir())

	for name, text := range map[string]string{"settings.json": top, "CMakeCache.txt": "/state/project-0123456789ab-1/task/project"} {
		if err := os.WriteFile(filepath.Join(top, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for range 2 { // the second search uses the record of the first
		l, err := Scan(tasks.Project{Path: top}, Options{Filter: &omit.Filter{}, Note: func(string) {}})
		if err != nil {
			t.Fatal(err)
		}
		l.Project.SentAt = l.Project.SentAt.Add(time.Hour)

		if name, isBuiltOnWorker := l.FindStoredPath(); name != "settings.json" || !isBuiltOnWorker {
			t.Errorf("FindStoredPath = %q, %v", name, isBuiltOnWorker)
		}
	}
}
