//go:build unix

package git_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/tasks/store/budget"
)

// mirrorPattern matches the mirrors below MirrorRoot.
const mirrorPattern = "/mirrors/*/kept/mirror.git"

func TestBudgetRemovesAMirrorOnlyAfterItsTask(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	b := budget.New(budget.Config{Bytes: 1 << 30})
	w := newWorker(t, func(c *git.Config) { c.Budget = b })

	a := attempt(&tasks.Task{Kind: tasks.Git, URL: r.url()}, new(buffer), new(buffer))
	w.Enter(t.Context(), a, func(*workdir.Dir, *process.Spec) tasks.Outcome {
		if removed := b.Clear(); len(removed) > 0 {
			t.Errorf("Clear during the task = %+v, want nothing", removed)
		}
		return tasks.Outcome{}
	})

	removed := b.Clear()
	if len(removed) != 1 || w.objects() > 0 {
		t.Fatalf("Clear = %+v, and %d objects are left; want the mirror removed", removed, w.objects())
	}
	if e := removed[0]; e.Kind != budget.Mirror || e.Label == "" || e.Bytes == 0 {
		t.Errorf("the entry is %+v, want a mirror with a label and a size", e)
	}
}

func TestDeletedMirrorIsFetchedAgain(t *testing.T) {
	t.Parallel()
	task := tasks.Task{Kind: tasks.Git, URL: newRepo(t).url(), Shell: "cat f"}
	w := newWorker(t, nil)
	w.wantOutput(task, "two")

	for _, pattern := range []string{mirrorPattern + "/objects/*", mirrorPattern + "/HEAD", mirrorPattern, ""} {
		paths, _ := filepath.Glob(w.cache + pattern)
		os.RemoveAll(paths[0])
		w.wantOutput(task, "two")
	}
}

func TestFetchOnAFullDiskRunsAgainWithRoom(t *testing.T) {
	t.Parallel()
	b := budget.New(budget.Config{Bytes: 1 << 30})
	program := filepath.Join(t.TempDir(), "git")
	w := newWorker(t, func(c *git.Config) {
		c.Budget = b
		c.Git = program
	})

	// The disk has room for one mirror.
	const script = `#!/bin/sh
if [ "$3" = fetch ] && [ $(ls "$HOME/../mirrors" | wc -l) -gt 1 ]; then
	echo 'fatal: write error: No space left on device; early EOF' >&2
	exit 128
fi
exec git "$@"
`
	syscall.ForkLock.RLock() // see loggingGit
	os.WriteFile(program, []byte(script), 0o755)
	syscall.ForkLock.RUnlock()

	for range 2 {
		w.wantOutput(tasks.Task{Kind: tasks.Git, URL: newRepo(t).url(), Shell: "cat f"}, "two")
	}
	if entries := b.Entries(); len(entries) != 1 {
		t.Errorf("the cache has %+v, want only the second mirror", entries)
	}
}

func TestClearRemovesMirrorsOfRelease4(t *testing.T) {
	t.Parallel()
	w := newWorker(t, nil)
	os.MkdirAll(w.cache+"/own/0123.git/objects", 0o700)
	os.MkdirAll(w.cache+"/uid-7/0123.git.new", 0o700)
	os.WriteFile(w.cache+"/0123.lock", nil, 0o600)

	w.Clear()
	if left, _ := os.ReadDir(w.cache); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
