package environment_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/harness/suite"
)

// venvWorker runs jobs in a project with a virtual environment, and keeps their directory.
type venvWorker struct {
	*projectWorker
	files map[string]string
	jobs  byte
}

func newVenvWorker(t *testing.T, kind workerKind, otherFiles int) *venvWorker {
	w := &venvWorker{projectWorker: newProjectWorker(t, kind)}
	w.work.Layouts = workdir.NewLayouts(w.work.Root, w.work.User, w.budget)
	t.Cleanup(w.work.Layouts.Close)

	w.files = map[string]string{"env/pyvenv.cfg": "", "env/lib/library.py": "print(1)", "data": strings.Repeat("x", 50_000)}
	for i := range otherFiles {
		w.files[fmt.Sprint("other", i)] = ""
	}
	return w
}

// wantOfJob sends the files, which always have the same time.
func (w *venvWorker) wantOfJob(line, want string) {
	w.t.Helper()

	w.jobs++
	a := w.attempt(line)
	a.Run[0] = w.jobs
	for name, text := range w.files {
		a.Task.Inputs = append(a.Task.Inputs, tasks.Input{Name: name, ModTime: time.Unix(1e9, 0), Content: tasks.Content{Inline: []byte(text)}})
	}

	if got, _ := w.run(a, func() {}); got != want {
		w.t.Errorf("job %d, %q, prints %q, want %q", w.jobs, line, got, want)
	}
}

const importLibrary = `cd env/lib && python3 -S -c '
import sys
sys.addaudithook(lambda event, args: event == "compile" and "library" in str(args[1]) and print("compiled"))
import library'`

func TestCompiledLibraryStaysAndIsNeverStale(t *testing.T) {
	suite.Needs(t, "python3")

	for name, otherFiles := range map[string]int{"scanned": 0, "watched": laidout.MinWatchedEntries} {
		t.Run(name, func(t *testing.T) {
			w := newVenvWorker(t, workerKind{}, otherFiles)
			w.wantOfJob(importLibrary, "compiled 1")

			w.files["env/lib/library.py"] = "print(2)"
			w.wantOfJob(importLibrary, "compiled 2")
			w.wantOfJob(importLibrary, "2")

			w.wantOfJob("sed -i s/2/3/ env/lib/library.py && touch -r data env/lib/library.py && "+importLibrary, "compiled 3")
			w.wantOfJob(importLibrary, "compiled 2")

			w.wantOfJob("rm -r env/lib/__pycache__ && "+importLibrary, "compiled 2")
			w.files["env/lib/library.py"] = "print(4)"
			w.wantOfJob(importLibrary, "compiled 4")

			// Python would import a remaining directory as a package.
			delete(w.files, "env/lib/library.py")
			w.wantOfJob("ls env", "pyvenv.cfg")
		})
	}
}

func TestOnlyCheckedModulesOfEnvironmentStay(t *testing.T) {
	// The module is larger than the project, which must not make the directory look like that of another.
	const write = `set -e
		mkdir __pycache__ env/lib/__pycache__
		head -c 500000 /dev/zero >__pycache__/own.pyc
		ln -s lib env/__pycache__
		cd env/lib/__pycache__
		for name in kept.pyc numba.nbi linked.pyc; do cp ../../../__pycache__/own.pyc $name; done
		ln linked.pyc ~/.cache/linked
		printf 'abcd\1\0\0\0 not checked' >unchecked.pyc
		echo >short.pyc
		ln -s kept.pyc link.pyc
		mkfifo pipe.pyc
		mkdir dir.pyc`

	for _, name := range []string{"agent's user", "other user"} {
		t.Run(name, func(t *testing.T) {
			w := newVenvWorker(t, workerKind{otherUser: name == "other user"}, 0)
			w.wantOfJob(write, "")
			w.wantOfJob("find * -path '*__pycache__*' && rm -r env", "env/lib/__pycache__ env/lib/__pycache__/kept.pyc")
			w.wantOfJob("find * -path '*__pycache__*'", "")
		})
	}
}
