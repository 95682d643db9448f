package projectdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestEditChangesOnePart(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	if runtime.GOOS == "windows" {
		t.Skip("a listing has no change times")
	}

	top := suite.DirWithChangeTimes(t)
	write := func(i int, text string) {
		name := filepath.Join(top, strconv.Itoa(i))
		if err := errors.Join(os.WriteFile(name, []byte(text), 0o644), os.Chtimes(name, time.Time{}, time.Unix(1, 0))); err != nil {
			t.Fatal(err)
		}
	}
	send := func() (unknown int) {
		time.Sleep(20 * time.Millisecond) // a tick of the disk's clock

		l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
		if err != nil {
			t.Fatal(err)
		}
		defer l.SaveHashes()

		for _, part := range l.Parts {
			if part.Hash() == "" {
				unknown++
			}
			part.SetHash("sent")
		}
		return unknown
	}

	for i := range 1000 {
		write(i, "a")
	}
	if first, second := send(), send(); first < 4 || second != 0 {
		t.Errorf("two jobs read %d and %d parts, want several and none", first, second)
	}

	write(500, "b")
	if got := send(); got != 1 {
		t.Errorf("after an edit with the same size and time, a job reads %d parts, want 1", got)
	}
}

func TestNoPartIsMuchLargerThanTheOthers(t *testing.T) {
	for project := range 20 {
		l := &Listing{}
		for i := range 5000 {
			l.entries = append(l.entries, entry{name: fmt.Sprintf("project%d/%04d", project, i)})
		}
		l.divide()

		entries := 0
		for _, part := range l.Parts {
			entries += len(part.entries)
			if len(part.entries) > 5000/5 {
				t.Errorf("project %d: one of %d parts has %d entries, want at most a fifth", project, len(l.Parts), len(part.entries))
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
		_, err := l.Parts[0].Write(io.Discard)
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
	if _, err := l.Parts[0].Write(io.Discard); err != nil {
		t.Errorf("with the same file in a new directory: %v", err)
	}

	if err := create(original.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Parts[0].Write(io.Discard); err == nil || !strings.Contains(err.Error(), top+" was moved or deleted") {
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

	if _, err := l.Parts[0].Write(io.Discard); err != nil {
		t.Error(err)
	}
}
