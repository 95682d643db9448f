package projectdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
)

func TestNoPartIsMuchLargerThanTheOthers(t *testing.T) {
	for project := range 20 {
		l := &Listing{Project: &tasks.Project{}}
		for i := range 5000 {
			l.entries = append(l.entries, entry{name: fmt.Sprintf("project%d/%04d", project, i)})
		}

		entries := 0
		for _, part := range l.Parts() {
			entries += len(part.Files)
			if len(part.Files) > 5000/5 {
				t.Errorf("project %d: one of %d parts has %d entries, want at most a fifth", project, len(l.Parts()), len(part.Files))
			}
		}
		if entries != 5000 {
			t.Errorf("project %d: the parts have %d entries, want all", project, entries)
		}
	}
}

func TestPartSkipsDeletedFileButNeedsProject(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	top := filepath.Join(t.TempDir(), "project")
	file := filepath.Join(top, "a")
	if err := errors.Join(os.Mkdir(top, 0o755), os.WriteFile(file, nil, 0o644)); err != nil {
		t.Fatal(err)
	}

	l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
	if err != nil {
		t.Fatal(err)
	}
	writeWithout := func(path string) error {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		_, err := l.Tree().Write(io.Discard)
		return err
	}

	if err := writeWithout(file); err != nil {
		t.Errorf("without the file: got %v, want it skipped", err)
	}
	if err := writeWithout(top); err == nil || !strings.Contains(err.Error(), top+" was moved or deleted") {
		t.Errorf("without the project: got %v, want an error that names it", err)
	}
}

func TestPartFailsOnlyIfReplacedProjectDiffers(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	top := filepath.Join(t.TempDir(), "project")
	create := func(modified time.Time) error {
		file := filepath.Join(top, "a")
		return errors.Join(os.MkdirAll(top, 0o755), os.WriteFile(file, nil, 0o644), os.Chtimes(file, modified, modified))
	}
	original := time.Unix(1e9, 0)
	if err := create(original); err != nil {
		t.Fatal(err)
	}

	l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Rename(top, top+".old"), create(original)); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Tree().Write(io.Discard); err != nil {
		t.Errorf("with the same file in a new directory: %v", err)
	}

	if err := create(original.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Tree().Write(io.Discard); err == nil || !strings.Contains(err.Error(), top+" was moved or deleted") {
		t.Errorf("with a newer file: got %v, want an error that names the project", err)
	}
}

// The new directory stands for one that the file system has renumbered.
func TestPartAcceptsEditedFileWhateverItsDirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs inode numbers")
	}
	for _, name := range []string{"XDG_CACHE_HOME", "HOME"} {
		t.Setenv(name, t.TempDir())
	}
	top := filepath.Join(t.TempDir(), "project")
	if err := errors.Join(os.Mkdir(top, 0o755), os.WriteFile(top+"/a", nil, 0o644)); err != nil {
		t.Fatal(err)
	}

	l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
	if err != nil {
		t.Fatal(err)
	}
	renumbered := errors.Join(os.Rename(top, top+".old"), os.Mkdir(top, 0o755), os.Rename(top+".old/a", top+"/a"))
	if err := errors.Join(renumbered, os.WriteFile(top+"/a", []byte("edited"), 0o644)); err != nil {
		t.Fatal(err)
	}

	if _, err := l.Tree().Write(io.Discard); err != nil {
		t.Error(err)
	}
}
