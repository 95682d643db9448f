//go:build integration && linux

package scenarios

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// These tests run in real time, because a job without a project compares the clock with file times.

// nextTick waits until new files get later times than the clock has now.
func nextTick() { time.Sleep(20 * time.Millisecond) }

// writesInOrder is a task that writes "new" to each of its arguments. The files are a second apart,
// by a clock that is ahead by lead.
func writesInOrder(lead time.Duration) cmdtest.TaskBody {
	return func(_ context.Context, a *execution.Attempt, dir string) tasks.Outcome {
		cmdtest.MakeFiles(a, dir)
		for i, name := range a.Task.Argv[1:] {
			written := time.Now().Add(lead + time.Duration(i)*time.Second)
			os.Chtimes(filepath.Join(dir, name), written, written) // the test notices a wrong time
		}
		return tasks.Outcome{}
	}
}

// fetchAfter runs a job, writes some local files once it has ended, and then fetches its results.
func fetchAfter(l *cmdtest.ResultLab, job string, edited ...string) (id string) {
	nextTick()
	id, _ = l.RunLine("submit -detach "+job, 0)
	l.RunLine("wait "+id, 0)

	for _, name := range edited {
		nextTick()
		cmdtest.WriteText(l.T, name, "edit")
	}
	nextTick()
	l.RunLine("fetch "+id, 0)
	return id
}

func TestResultThatReplacesContentsIsDatedAtArrival(t *testing.T) {
	for _, lead := range []time.Duration{-time.Hour, time.Hour} {
		l := cmdtest.NewResultLab(t, writesInOrder(lead), "input", "data")
		id := fetchAfter(l, "-in input -out first -out data -out added run first data added", "report")
		wantTimesInOrder(t, "report", "data", "added")
		wantTimesInOrder(t, "first", "data")

		l.RunLine("fetch "+id, 0)
		wantTimesInOrder(t, "report", "data", "added")

		nextTick()
		cmdtest.WriteText(t, "input", "edit")
		wantTimesInOrder(t, "added", "input")
	}
}

func TestResultThatReplacesNothingKeepsItsTime(t *testing.T) {
	l := cmdtest.NewResultLab(t, writesInOrder(-time.Hour), "input")
	cmdtest.WriteText(t, "same", "new")

	fetchAfter(l, "-out added -out same run added same")
	wantTimesInOrder(t, "added", "same", "input")
}

func TestResultsAreOlderThanChangedInput(t *testing.T) {
	for _, input := range []string{"src/main.c", "src", "."} {
		l := cmdtest.NewResultLab(t, writesInOrder(time.Minute), "src/main.c", "src/other.c", "object")

		fetchAfter(l, "-in "+input+" -out object -out program run object program", "src/main.c")
		wantTimesInOrder(t, "src/other.c", "object", "program", "src/main.c")
	}
}

func TestReplacedAndHiddenFilesAreNoChangedInputs(t *testing.T) {
	l := cmdtest.NewResultLab(t, writesInOrder(-time.Hour), "d/data")

	fetchAfter(l, "-in d -out d/data run d/data", "d/data", "d/.swap", "report")
	wantTimesInOrder(t, "report", "d/data")
}
