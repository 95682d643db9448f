//go:build unix

package git_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/test/harness/suite"
)

// newCachingWorker returns a worker with a cache of environments. overlays is what the runner is told about them.
func newCachingWorker(t *testing.T, overlays bool) (*worker, *environment.Cache) {
	t.Helper()

	var cache *environment.Cache
	w := newWorker(t, func(cfg *git.Config) {
		cache = environment.New(environment.Config{
			Root:      filepath.Join(t.TempDir(), "env"),
			Work:      cfg.Config,
			System:    func() string { return "test" },
			Temporary: true,
		})
		cfg.Cache = cache
		cfg.NoLargeFiles = true
		cfg.Overlays = func() bool { return overlays }
	})
	t.Cleanup(cache.Close)
	return w, cache
}

func (w *worker) wantOutput(task tasks.Task, want string) {
	w.t.Helper()
	if got := w.run(w.t.Context(), task); got.Code != tasks.OK || got.stdout != want {
		w.t.Fatalf("Run = %v %q, stdout %q, stderr %q; want %q", got.Code, got.Text, got.stdout, got.stderr, want)
	}
}

func TestSetupRunsOnceForEachCommit(t *testing.T) {
	w, cache := newCachingWorker(t, false)
	r := newRepo(t)
	task := tasks.Task{
		Kind:  tasks.Git,
		URL:   r.url(),
		Setup: &tasks.Setup{Line: "cp f built"},
		Pre:   [][]string{{"sh", "-c", "printf + >> built"}},
		Shell: "cat built",
	}

	w.wantOutput(task, "two+")
	w.wantOutput(task, "two+")
	r.commit("f", "four")
	w.wantOutput(task, "four+")

	if got := cache.Stats().Builds; got != 2 {
		t.Errorf("%d setups for two commits", got)
	}
}

func TestSetupWithoutCommitServesAllCommits(t *testing.T) {
	w, cache := newCachingWorker(t, false)
	r := newRepo(t)
	task := tasks.Task{
		Kind:  tasks.Git,
		URL:   r.url(),
		Setup: &tasks.Setup{Line: "ls -A > ../seen; echo setup > f", Apart: true, WithoutCommit: true},
		Shell: "cat ../seen f; git status --short; echo changed > f",
	}

	w.wantOutput(task, "two")
	w.wantOutput(task, "two")
	r.commit("f", "four")
	w.wantOutput(task, "four")

	if got := cache.Stats().Builds; got != 3 {
		t.Errorf("%d builds, want one setup and two clones", got)
	}
}

func TestEnvironmentNeedsNeitherRepositoryNorMirror(t *testing.T) {
	w, _ := newCachingWorker(t, false)
	r := newRepo(t)
	task := tasks.Task{
		Kind:  tasks.Git,
		URL:   r.url(),
		Ref:   r.git("rev-parse", "HEAD"),
		Setup: &tasks.Setup{Line: "true"},
		Shell: "git fsck && git status --short && git show v1.0:f",
	}
	w.wantOutput(task, "one")

	for _, dir := range []string{r.dir, w.cache} {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	w.wantOutput(task, "one")
}

func TestCloneThatCannotBeMadeFailsTheSetup(t *testing.T) {
	w, _ := newCachingWorker(t, false)
	task := tasks.Task{Kind: tasks.Git, URL: t.TempDir(), Ref: strings.Repeat("1", 40), Setup: &tasks.Setup{Line: "true"}, Shell: "true"}

	got := w.run(t.Context(), task)
	if got.Code != tasks.SetupFailed || got.Fault != tasks.FaultStart || !strings.Contains(got.Text, "doesn't exist: ") {
		t.Errorf("Run = %v, fault %v, %q", got.Code, got.Fault, got.Text)
	}
}

func TestLaterTasksOfARunShareTheirCloneOnlyWithOverlays(t *testing.T) {
	for overlays, wantBuilds := range map[bool][]int64{true: {0, 1, 1}, false: {0, 0, 0}} {
		w, cache := newCachingWorker(t, overlays)
		r := newRepo(t)
		task := tasks.Task{Kind: tasks.Git, URL: r.url(), Ref: r.git("rev-parse", "HEAD"), Shell: "cat f; echo changed > f"}

		for i, want := range wantBuilds {
			w.wantOutput(task, "two")
			if got := cache.Stats().Builds; got != want {
				t.Errorf("overlays %t: %d environments after task %d, want %d", overlays, got, i+1, want)
			}
		}

		task.Inputs = []tasks.Input{{Name: "f", Mode: 0o644, Content: tasks.Content{Inline: []byte("x")}}}
		if got := w.run(t.Context(), task); got.Code != tasks.BadInput {
			t.Errorf("overlays %t: an input with the name of a file of the repository: %v %q", overlays, got.Code, got.Text)
		}
	}
}

func TestSetupAndStepsRunInBashIfTheyNeedIt(t *testing.T) {
	suite.Needs(t, "bash")

	w, _ := newCachingWorker(t, false)
	w.wantOutput(tasks.Task{
		Kind:  tasks.Git,
		URL:   newRepo(t).url(),
		Setup: &tasks.Setup{Line: "echo {1..2} >a"},
		Pre:   [][]string{{"sh", "-c", "echo {3..4} >b"}},
		Shell: "cat {a,b}",
	}, "1 2\n3 4\n")
}
