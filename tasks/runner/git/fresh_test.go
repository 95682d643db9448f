//go:build unix

package git_test

import (
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/git"
)

func TestTaskSeesSameRepositoryWithSetupAsWithout(t *testing.T) {
	const look = `for d in . lib/sub; do (cd $d; git diff-index HEAD; git show-ref -d; git describe --tags; git fsck --no-dangling); done 2>&1`

	for name, setup := range map[string]*tasks.Setup{
		"on the commit":    {Line: "echo >> $LOG"},
		"below the commit": {Line: "echo >> $LOG; mkdir -p .git/refs/tags; echo 1 > .git/refs/tags/v1.1", Apart: true, WithoutCommit: true},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newCachingWorker(t, false)
			r, sub := newRepo(t), newRepo(t)
			r.submodule(sub.url(), "lib/sub")
			r.git("branch", "master")

			log := t.TempDir() + "/log"
			compare := func(ref string) {
				t.Helper()
				task := tasks.Task{Kind: tasks.Git, URL: r.url(), Ref: ref, Shell: look, Env: map[string]string{"LOG": log}}
				want := w.run(t.Context(), task).stdout

				task.Setup = setup
				w.wantOutput(task, want)
			}
			compare("main")

			r.git("tag", "-a", "-m", "new", "v2")
			r.git("tag", "-d", "v1.0")
			r.git("branch", "-m", "feature/x", "feature")
			r.git("checkout", "-q", "master")
			r.commit("f", "on another branch")
			compare("v2")

			sub.git("tag", "v3")
			w.shell(sub.url(), "v3", "true") // updates its mirror
			compare(r.git("rev-parse", "main"))

			if lines, _ := os.ReadFile(log); len(lines) != 1 {
				t.Errorf("%d setups for one commit", len(lines))
			}
		})
	}
}

func TestNewRefsLeaveChangesOfSetup(t *testing.T) {
	for line, check := range map[string]string{
		"git tag own; git config a.b c": "git rev-parse own v2 && git config a.b",
		"git tag own; git gc -q":        "git rev-parse own",
		"rm -rf .git":                   "test ! -e .git",
	} {
		w, _ := newCachingWorker(t, false)
		r := newRepo(t)
		task := tasks.Task{Kind: tasks.Git, URL: r.url(), Setup: &tasks.Setup{Line: line}, Shell: "true"}
		w.wantOutput(task, "")

		r.git("tag", "v2")
		task.Shell = "exec >&2; " + check
		w.wantOutput(task, "")
	}
}

func TestEachTaskOfSetupLearnsOfPointers(t *testing.T) {
	w, _ := newCachingWorker(t, false)
	r := newRepo(t)
	r.commit(".gitattributes", "f filter=lfs\n")

	for range 2 {
		got := w.run(t.Context(), tasks.Task{Kind: tasks.Git, URL: r.url(), Setup: &tasks.Setup{Line: "true"}, Shell: "true"})
		if strings.Count(got.stderr, "LFS file wasn't downloaded") != 1 {
			t.Errorf("Run = %v %q, stderr %q; want one note about pointers", got.Code, got.Text, got.stderr)
		}
	}
}

func TestSetupInputThatDiffersFromCommitIsNamed(t *testing.T) {
	w, _ := newCachingWorker(t, false)
	r := newRepo(t)
	r.write("patches/a", "a")
	commit := r.commit("patches/b", "b")

	file := func(name, text string) tasks.Input {
		return tasks.Input{Name: name, Mode: 0o644, Content: tasks.Content{Inline: []byte(text)}}
	}
	patches := tasks.Input{Name: "patches", Mode: uint32(fs.ModeDir | 0o755)}

	for _, c := range []struct {
		name            string
		ofSetup, ofTask []tasks.Input
		want            string
	}{
		{name: "same content", ofSetup: []tasks.Input{file("f", "two"), file("patches/a", "a")}},
		{name: "not committed", ofSetup: []tasks.Input{file(".npmrc", "x"), file("wheels/a", "x")}},
		{name: "other content", ofSetup: []tasks.Input{file("f", "one")}, want: "f"},
		{name: "covered by -in", ofSetup: []tasks.Input{file("f", "one")}, ofTask: []tasks.Input{file("f", "one")}},
		{name: "directory", ofSetup: []tasks.Input{patches, file("patches/a", "a"), file("patches/c", "c")}, want: "patches/b, patches/c"},
	} {
		setup := &tasks.Setup{Line: "true", Apart: true, WithoutCommit: true, Inputs: c.ofSetup}
		got := w.run(t.Context(), tasks.Task{Kind: tasks.Git, URL: r.url(), Ref: commit, Setup: setup, Inputs: c.ofTask, Shell: "true"})

		named, _, _ := strings.Cut(strings.TrimPrefix(got.Cause.OrZero().SetupWarning, "-setup-in and the commit differ in "), ", so ")
		if got.Code != tasks.OK || named != c.want {
			t.Errorf("%s: Run = %v %q, want the names %q", c.name, got.Code, got.Text, c.want)
		}
	}
}

func TestPinnedRunFetchesOnce(t *testing.T) {
	for name, setup := range map[string]*tasks.Setup{"own clone": nil, "setup": {Line: "true"}} {
		t.Run(name, func(t *testing.T) {
			w, _ := newCachingWorker(t, false)
			r := newRepo(t)
			task := tasks.Task{Kind: tasks.Git, URL: r.url(), Ref: r.git("rev-parse", "main"), Setup: setup, Shell: "git tag -l 'new*'"}
			task.Notes = task.Notes.With(git.PinnedKey, "digest")

			wantTags := func(run tasks.ID, want string) (stderr string) {
				t.Helper()
				var out, errs buffer
				a := attempt(&task, &out, &errs)
				a.Run = run

				if got := w.Run(t.Context(), a); got.Code != tasks.OK || out.String() != want {
					t.Fatalf("Run = %v %q with the tags %q, want %q", got.Code, got.Text, out.String(), want)
				}
				return errs.String()
			}

			first := newID()
			wantTags(first, "")
			r.git("tag", "new")
			wantTags(first, "")
			wantTags(newID(), "new\n")

			os.RemoveAll(r.dir)
			if said := wantTags(newID(), "new\n"); !strings.Contains(said, "scagent: warning: using branches and tags from an earlier fetch\nscagent: note: ") {
				t.Errorf("without the repository, stderr is %q, want a note", said)
			}
		})
	}
}
