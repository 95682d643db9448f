package projectdir

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestDirectoriesCountForTheLimit(t *testing.T) {
	var counted tally
	counted.add(&entry{name: "empty", mode: fs.ModeDir})
	for i := range project.MaxFiles {
		counted.add(&entry{name: fmt.Sprint("empty/", i), mode: fs.ModeDir})
	}
	counted.add(&entry{name: "file"})

	err, _ := counted.check().(*TooLargeError)
	if err == nil || !strings.Contains(err.Error(), "the limit is 200,000 directories") || !slices.Equal(err.Exclude, []string{"/empty"}) {
		t.Errorf("check() = %v, want the limit of directories, and to leave out /empty", err)
	}
}

func TestTallyKeepsOnlyTheLargestShares(t *testing.T) {
	var counted tally
	for i := range 1000 {
		e := entry{name: fmt.Sprint(i)}
		e.stamp.Size = int64(i%500) << 30
		counted.add(&e)
	}

	err := counted.check()
	if len(counted.largest) != maxNamed || !strings.Contains(fmt.Sprint(err), "parts are 499 (499 GiB in 1 file), 999 (") {
		t.Errorf("check() = %v with %d shares, want the %d largest", err, len(counted.largest), maxNamed)
	}
}

func TestDirectoryThatIsReadInStepsIsListedInOrder(t *testing.T) {
	suite.Thorough(t)
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}

	top := t.TempDir()
	const files = entriesAtOnce + 100
	for i := range files {
		if err := os.WriteFile(filepath.Join(top, fmt.Sprint(i)), nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{})})
	if err != nil {
		t.Fatal(err)
	}

	isSorted := slices.IsSortedFunc(l.entries, func(a, b entry) int { return project.Compare(a.name, b.name) })
	if len(l.entries) != files || !isSorted {
		t.Errorf("the listing has %d entries, sorted: %t; want %d in order", len(l.entries), isSorted, files)
	}
}
