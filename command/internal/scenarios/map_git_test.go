//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/test/harness/suite"
)

// enterRepository changes into a new repository with the annotated tag v1, and a later commit on main.
func enterRepository(t *testing.T) (dir string) {
	t.Helper()
	suite.Needs(t, "git")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")

	dir = t.TempDir()
	t.Chdir(dir)
	runGit(t, "init", "-q", "-b", "main")
	cmdtest.WriteText(t, "f", "one")
	runGit(t, "add", "f")
	runGit(t, "commit", "-q", "-m", "first")
	runGit(t, "tag", "-a", "-m", "v1", "v1")
	runGit(t, "commit", "-q", "--allow-empty", "-m", "second")
	return dir
}

func runGit(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("git", append([]string{"-c", "user.name=a", "-c", "user.email=a@x"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("git %q: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// printGitTask prints the fields of a git task.
func printGitTask(_ context.Context, a *execution.Attempt) tasks.Outcome {
	t := a.Task
	fmt.Fprintln(a.Stdout, t.Kind, t.URL, t.Ref, t.Pre, t.Argv, t.Post, t.NoSubmodules)
	return tasks.Outcome{}
}

// runWithGitAgent runs a command against an agent whose tasks print their fields.
func runWithGitAgent(t *testing.T, command string, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	_, addr := cmdtest.NewAgent(t, printGitTask)
	con := cmdtest.NewConsole("")
	status = cmdtest.Run(&con.Env, append([]string{command, "-addr", addr}, args...))
	return status, con.Out.String(), con.Err.String()
}

func TestMapGivesAllTasksOneCommit(t *testing.T) {
	dir := enterRepository(t)
	head := runGit(t, "rev-parse", "HEAD")
	first := runGit(t, "rev-parse", "HEAD~")

	for ref, commit := range map[string]string{"": head, "main": head, "refs/heads/main": head, "v1": first, first: first, first[:8]: first[:8]} {
		status, stdout, stderr := runWithGitAgent(t, "map", "-k", "-git", ".", "-ref", ref, "-pre", "a", "-post", "b", "-no-submodules", "--", "x", ":::", "1", "2")

		want := fmt.Sprintf("git %[1]s %[2]s [[sh -c a]] [x 1] [[sh -c b]] true\ngit %[1]s %[2]s [[sh -c a]] [x 2] [[sh -c b]] true\n", dir, commit)
		if status != 0 || stdout != want || strings.Contains(stderr, dir) {
			t.Errorf("-ref %q: status %d, stdout %q, stderr %q; want %q", ref, status, stdout, stderr, want)
		}
	}
}

func TestMapKeepsTheRefOfARepositoryThatOnlyWorkersReach(t *testing.T) {
	missing := filepath.Join(enterRepository(t), "missing")

	status, stdout, stderr := runWithGitAgent(t, "map", "-git", missing, "-ref", "main", "--", "x", ":::", "1")
	if status != 0 || !strings.HasPrefix(stdout, "git "+missing+" main ") || !strings.Contains(stderr, "can't read "+missing+" from this host") {
		t.Errorf("status %d, stdout %q, stderr %q", status, stdout, stderr)
	}
}

func TestMapRejectsBadGitOptionsBeforeAnyTask(t *testing.T) {
	enterRepository(t)

	for args, want := range map[string]string{
		"-git . -ref v9 -- x ::: 1":   `has no branch, tag or commit "v9"`,
		"-git . -ref a..b -- x ::: 1": "git help check-ref-format",
		"-git nonsense -- x ::: 1":    "expected USER/REPO",
		"-git . ::: 1":                "-git needs a command",
		"-pre make -- x ::: 1":        "-pre needs -git",
		"-git . -js f ::: 1":          "-git and -js can't be used together",
	} {
		status, stdout, stderr := runWithGitAgent(t, "map", strings.Fields(args)...)
		if status != 125 || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("map %s: status %d, stdout %q, stderr %q; want 125 and %q", args, status, stdout, stderr, want)
		}
	}
}

func TestLocalRepositoryWithChangesGetsAWarning(t *testing.T) {
	dir := enterRepository(t)
	if _, _, stderr := runWithGitAgent(t, "submit", "-git", dir, "--", "x"); strings.Contains(stderr, "uncommitted") {
		t.Errorf("a clean working tree: stderr %q", stderr)
	}

	cmdtest.WriteText(t, "f", "two")
	cmdtest.WriteText(t, "new", "")
	want := "tasks won't see the uncommitted changes in " + dir + ": \"f\" and 1 more\n"
	for _, args := range [][]string{
		{"submit", "-git", dir, "--", "x"},
		{"submit", "-git", "file://" + dir, "--", "x"},
		{"map", "-git", ".", "--", "x", ":::", "1", "2"},
	} {
		status, _, stderr := runWithGitAgent(t, args[0], args[1:]...)
		if status != 0 || strings.Count(stderr, want) != 1 {
			t.Errorf("%q: status %d, stderr %q; want once %q", args, status, stderr, want)
		}
	}
}

func TestMapTellsWorkersOfANewTag(t *testing.T) {
	enterRepository(t)
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		fmt.Fprint(a.Stdout, a.Task.Notes[git.PinnedKey])
		return tasks.Outcome{}
	})
	digest := func() string {
		con := cmdtest.NewConsole("")
		command.Run(&con.Env, []string{"map", "-addr", addr, "-git", ".", "x", ":::", "1"})
		return con.Out.String()
	}

	before := digest()
	unchanged := digest()
	runGit(t, "tag", "new")

	if after := digest(); before != unchanged || after == before {
		t.Errorf("the digests are %q, %q and %q; want a change only after the tag", before, unchanged, after)
	}
}
