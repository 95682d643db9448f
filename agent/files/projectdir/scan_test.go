package projectdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
)

// Editors, build tools and test runners create and remove temporary entries while a project is being listed.
func TestScanSkipsEntriesThatDisappear(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows denies access to a directory that is being removed")
	}
	for _, name := range []string{"XDG_CACHE_HOME", "HOME"} {
		t.Setenv(name, t.TempDir())
	}

	for kind, create := range map[string]func(path string) error{
		"directory": func(path string) error { return os.Mkdir(path, 0o755) },
		"link":      func(path string) error { return os.Symlink("kept", path) },
	} {
		t.Run(kind, func(t *testing.T) {
			top := t.TempDir()
			if err := os.WriteFile(filepath.Join(top, "kept"), nil, 0o644); err != nil {
				t.Fatal(err)
			}

			var isDone atomic.Bool
			var others sync.WaitGroup
			defer others.Wait()
			defer isDone.Store(true)
			for i := range 4 {
				others.Go(func() {
					for path := filepath.Join(top, fmt.Sprint(i)); !isDone.Load(); {
						_ = create(path)
						_ = os.Remove(path)
					}
				})
			}

			for range 150 {
				l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
				if err != nil {
					t.Fatal(err)
				}
				if !l.Sends("kept") {
					t.Fatal("the listing lacks the file that stayed")
				}
			}
		})
	}
}

func TestScanOfMovedProjectFailsOrIsComplete(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows doesn't move a directory that is being read")
	}
	for _, name := range []string{"XDG_CACHE_HOME", "HOME"} {
		t.Setenv(name, t.TempDir())
	}

	const dirs = 200
	top := filepath.Join(t.TempDir(), "project")
	for i := range dirs {
		if err := os.MkdirAll(filepath.Join(top, fmt.Sprint(i), "inner"), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	// The delays spread the move over the scan. The result must be right whenever it happens.
	for delay := 50 * time.Microsecond; delay < 20*time.Millisecond; delay += delay / 2 {
		moved := make(chan error)
		time.AfterFunc(delay, func() { moved <- os.Rename(top, top+".old") })

		l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
		if err == nil && len(l.entries) != 2*dirs {
			t.Errorf("moved after %v: the scan succeeded with %d of %d entries", delay, len(l.entries), 2*dirs)
		}

		if err := errors.Join(<-moved, os.Rename(top+".old", top)); err != nil {
			t.Fatal(err)
		}
	}
}
