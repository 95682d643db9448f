package environment_test

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// onWorkersWithLayouts runs a test on the workers that lay out the links in HOME.
func onWorkersWithLayouts(t *testing.T, test func(*testing.T, *projectWorker)) {
	for _, name := range []string{"plain", "mounts", "other user"} {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, workerKinds[name])
			w.work.Layouts = workdir.NewLayouts(w.work.Root, w.work.User, w.budget)
			t.Cleanup(w.work.Layouts.Close)
			test(t, w)
		})
	}
}

func TestLinksInHomeAreMadeOnce(t *testing.T) {
	onWorkersWithLayouts(t, func(t *testing.T, w *projectWorker) {
		const line = `stat -c '%i %y' ~/.cache ~/go/pkg/mod ~/.cargo/registry`

		w.printWithInput("echo >~/.cache/kept") // so that the project's cache entry stays
		if first, second := w.printWithInput(line), w.printWithInput(line); first != second {
			t.Errorf("the links are %q for one task and %q for the next, want the same inodes", first, second)
		}
	})
}

func TestTaskFindsNothingThatAnotherLeftInHome(t *testing.T) {
	onWorkersWithLayouts(t, func(t *testing.T, w *projectWorker) {
		const line = `cd; find . -printf '%p %M %u %l\n' | sort`

		w.printWithInput("echo >~/.cache/kept")
		want := w.printWithInput(line)

		for _, change := range []string{
			"echo >.cargo/credentials; mkdir go/bin",
			"rm .cache; mkdir .cache",
			"ln -sfn /tmp .npm/_cacache",
			"rm -r .local; mv go .local",
			"rm .cargo/.package-cache; echo >.cargo/.package-cache",
			"chmod 0 .gradle", // this and the next lock out only a worker that isn't root
			"echo >go/pkg/x; chmod 0 go/pkg go",
		} {
			w.printWithInput("cd; " + change)
			if got := w.printWithInput(line); got != want {
				t.Errorf("after %q, HOME contains\n%s\nwant\n%s", change, got, want)
			}
		}
	})
}

// printWithInput is like print for a task with a file, without which no directory is cached.
func (w *projectWorker) printWithInput(line string) string {
	w.t.Helper()

	a := w.attempt(line)
	a.Task.Inputs = []tasks.Input{{Name: "main.py", Content: tasks.Content{Inline: []byte("pass\n")}}}
	printed, _ := w.run(a, func() {})
	return printed
}
