//go:build integration

package scenarios

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// makeEmpty makes empty files, and the directories above them.
func (u *retryUser) makeEmpty(names string) {
	u.t.Helper()
	for name := range strings.FieldsSeq(names) {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			u.t.Fatal(err)
		}
		cmdtest.WriteText(u.t, name, "")
	}
}

// filesIn returns the names of the files in the output of retryScript.
func filesIn(output string) string {
	var names []string
	for word := range strings.FieldsSeq(output) {
		if name, _, isFile := strings.Cut(word, "="); isFile {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// wantSent runs a command that succeeds, and checks the files of its task and a part of its messages.
func (u *retryUser) wantSent(line, files, message string) {
	u.t.Helper()
	u.wantText("the files of "+line, filesIn(u.run(0, "%s", line)), files)

	var said []string
	for text := range strings.Lines(u.stderr) {
		if !strings.Contains(text, "this retry: ") {
			said = append(said, text)
		}
	}
	if text := strings.Join(said, ""); !strings.Contains(text, message) || message == "" && text != "" {
		u.t.Errorf("%s says %q, want %q", line, text, message)
	}
}

// git runs git without the configuration of the user.
func (u *retryUser) git(line string) {
	u.t.Helper()
	if out, err := exec.Command("git", strings.Fields(line)...).CombinedOutput(); err != nil {
		u.t.Fatalf("git %s: %v: %s", line, err, out)
	}
}

// asGitUser is asRetryUser for a test that needs git.
func asGitUser(t *testing.T, test func(u *retryUser)) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	asRetryUser(t, test)
}

func TestFormsOfExcludeWorkOrWarn(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("p/a p/x p/d/x p/d/e/x")
		here, _ := os.Getwd()

		const all = "p/a p/d/e/x p/d/x p/x"
		for _, c := range []struct{ pattern, files, message string }{
			{"x", "p/a", ""},
			{"x/", "p/a", ""},
			{"**/x", "p/a", ""},
			{"/x", "p/a p/d/e/x p/d/x", ""},
			{"./x", "p/a p/d/e/x p/d/x", ""},
			{"p/x", "p/a p/d/e/x p/d/x", ""},
			{"/p/x", "p/a p/d/e/x p/d/x", ""},
			{"./p/x", "p/a p/d/e/x p/d/x", ""},
			{filepath.ToSlash(here) + "/p/x", "p/a p/d/e/x p/d/x", ""},
			{"d/x", "p/a p/d/e/x p/x", ""},
			{"./d//e/", "p/a p/d/x p/x", ""},
			{"d/*", "p/a p/x", ""},
			{"d/**", "p/a p/x", ""},
			{"d/**/x", "p/a p/x", ""},
			{"*/x", "p/a p/d/e/x p/x", `to match at any depth, use "**/x"`},
			{"e/x", all, `to match at any depth, use "**/e/x"`},
			{"!x", all, "a leading ! doesn't negate a pattern"},
			{"a,x", all, "one -exclude for each pattern"},
			{"{a,x}", all, "one -exclude for each pattern"},
			{"[!a]", "p/d/e/x p/d/x p/x", "use [^"},
			{"nothing", all, `-exclude "nothing" matches no file`},
			{"/elsewhere/x", all, "matches no file"},
		} {
			u.wantSent("submit -in p -exclude "+c.pattern+" ok", c.files, c.message)
		}
	})
}

func TestExcludePathKeepsItsMeaningInsideDirectoryOfSameName(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("p/x p/p/x")
		u.wantSent("submit -in p -exclude p/x ok", "p/x", "")
		u.wantSent("submit -in p -exclude ./p/x ok", "", "")
	})
}

func TestExcludeAppliesToEachPartOfAPatternOfIn(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/key a/f b/key")
		u.wantSent("submit -in * -exclude a/key ok", "a/f b/key", "")

		u.run(125, "submit -in */key -exclude key ok")
		cmdtest.WantMessage(u.t, u.stderr, "is left out by -exclude")
	})
}

func TestMapWarnsOnlyOfPatternsThatMatchInNoInput(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/f b/f b/key")
		for _, mode := range []string{"-k", "-detach"} {
			u.run(0, "map %s -in {} -exclude key -exclude none ok ::: a b", mode)
			if strings.Count(u.stderr, "-exclude") != 1 || !strings.Contains(u.stderr, `-exclude "none" matches no file`) {
				u.t.Errorf("map %s says %q, want one warning, about none", mode, u.stderr)
			}
		}
	})
}

func TestRetryKeepsExclude(t *testing.T) {
	for _, c := range []struct{ name, job, retry, files string }{
		{"same directory", "submit -detach -in . -exclude key fail", "-in .", "d/e/f f"},
		{"pattern of -in", "submit -detach -in f -exclude key fail", "-in *", "d/e/f f"},
		{"shared by a map", "map -detach -in . -exclude key fail ::: 1", "-in .", "d/e/f f"},
		{"input of a map", "map -detach -in {} -exclude /key fail ::: d", "-in {}", "d/e/f d/e/key"},
		{"subdirectory", "submit -detach -in . -exclude d/key fail", "-in d", "d/e/f d/e/key f key"},
		{"directory above", "submit -detach -in d -exclude /key fail", "-in .", "d/e/f d/e/key f"},
	} {
		t.Run(c.name, func(t *testing.T) {
			asRetryUser(t, func(u *retryUser) {
				u.makeEmpty("f key d/key d/e/f d/e/key")
				id := u.run(0, "%s", c.job)
				u.waitFor(id)
				u.wantSent(fmt.Sprintf("retry -wait %s %s -- ok", c.retry, id), c.files, "")
			})
		})
	}
}

// waitFor waits for the end of a job that fails.
func (u *retryUser) waitFor(id string) {
	u.t.Helper()
	synctest.Wait()
	if status := u.run(0, "status %s", id); !strings.Contains(status, "fail") {
		u.t.Fatalf("status of the job = %q, want a failure", status)
	}
}

func TestRetryOfSubdirectoryDoesNotMovePathsOfExclude(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("build d/f")
		id := u.failedJob(3, "submit -detach -in . -exclude /build fail")

		u.makeEmpty("d/build")
		u.wantSent("retry -wait -in d "+id+" -- ok", "d/build d/f", "")
	})
}

func TestExcludeOfRetryAddsToLaterRounds(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("f first")
		id := u.failedJob(3, "submit -detach -in . -exclude first fail")

		u.makeEmpty("second")
		u.run(3, "retry -wait -in . -exclude second %s", id)
		u.run(3, "retry -wait %s", id)
		u.wantSent("retry -wait -in . "+id+" -- ok", "f", "")
	})
}

func TestRetryOfSeveralJobsKeepsExcludeOfEach(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a b")
		first := u.failedJob(3, "submit -detach -in . -exclude a fail")
		second := u.failedJob(3, "submit -detach -in . -exclude b fail")

		u.run(2, "retry -wait -in . %s %s", first, second)
		u.wantText("the files of the first job", filesIn(u.run(0, "logs %s", first)), "b")
		u.wantText("the files of the second job", filesIn(u.run(0, "logs %s", second)), "a")
	})
}

func TestRetryOfScheduleKeepsExclude(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("f key")
		for _, line := range []string{"submit -every 24h -in . -exclude key ok", "map -every 24h -in . -exclude key ok ::: 1"} {
			id := u.run(0, "%s", line)
			synctest.Wait()
			u.wantText("the files of a retry of "+line, filesIn(u.run(0, "retry -wait -in . %s", id)), "f")
		}
	})
}

func TestRetryKeepsLinks(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("p/f outside/g")
		id := u.failedJob(3, "submit -detach -in p -links copy fail")

		if err := os.Symlink("../outside", "p/l"); err != nil {
			u.t.Fatal(err)
		}
		u.wantSent("retry -wait -in p "+id+" -- ok", "p/f p/l/g", "")
	})
}

func TestRetrySaysThatPatternsWereNotRecorded(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("f")
		id := u.failedJob(3, "submit -detach -in . -exclude "+strings.Repeat("x", api.MaxPackingBytes)+" fail")
		u.wantSent("retry -wait -in . "+id+" -- ok", "f", "the agent didn't record which files")
	})
}

func TestGitignoreLeavesOutWhatGitIgnores(t *testing.T) {
	asGitUser(t, func(u *retryUser) {
		u.makeEmpty("f .env tracked.log new/.env new/g build/deep/o logs/deep/a.log inner/i inner/own")
		cmdtest.WriteText(u.t, ".gitignore", ".env\nbuild/\n*.log\n")
		cmdtest.WriteText(u.t, "inner/.gitignore", "own\n")
		u.git("init -q")
		u.git("add -f tracked.log")
		u.git("init -q inner")

		const kept = ".gitignore f inner/.gitignore inner/i new/g tracked.log"
		u.wantSent("submit -gitignore -in . ok", kept, "")
		u.wantSent("submit -gitignore -in new ok", "new/g", "")
		u.wantSent("submit -gitignore -in logs/deep ok", "", "")
		u.wantSent("submit -gitignore -in **/*.log ok", "tracked.log", "")
		u.wantSent("submit -gitignore -in .env ok", ".env", "")
		u.wantSent("submit -gitignore -in build/deep ok", "deep/o", "because you listed it with -in")
		u.wantSent("map -gitignore -in {} ok ::: new", "new/g", "")

		id := u.failedJob(3, "submit -detach -gitignore -in . fail")
		u.wantSent("retry -wait -in . "+id+" -- ok", kept, "")
	})
}

func TestGitignoreAppliesOutsideOfWorkTree(t *testing.T) {
	asGitUser(t, func(u *retryUser) {
		u.makeEmpty("f .env d/.env")
		cmdtest.WriteText(u.t, ".gitignore", ".env\n")
		u.wantSent("submit -gitignore -in . ok", ".gitignore f", "")
	})
}

func TestGitignoreAppliesBehindCopiedLink(t *testing.T) {
	asGitUser(t, func(u *retryUser) {
		u.makeEmpty("p/f conf/.env conf/g")
		cmdtest.WriteText(u.t, ".gitignore", ".env\n")
		u.git("init -q")
		if err := os.Symlink("../conf", "p/l"); err != nil {
			u.t.Fatal(err)
		}
		u.wantSent("submit -gitignore -links copy -in p ok", "p/f p/l/g", "")
	})
}

func TestGitignoreWithoutGitSendsNothing(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("f .gitignore")
		u.run(125, "submit -gitignore -in . ok")
		cmdtest.WantMessage(u.t, u.stderr, "git is not installed")

		u.wantSent("submit -in . ok", ".gitignore f", "listed in the .gitignore")
	})
}

func TestOneLineNamesIgnoredFilesThatTravel(t *testing.T) {
	asGitUser(t, func(u *retryUser) {
		u.makeEmpty("a/f b/f b/.env b/build/x b/build/y c/.env")
		cmdtest.WriteText(u.t, ".gitignore", ".env\nbuild\n")
		u.git("init -q")

		line := fmt.Sprintf("scagent: note: files that git ignores are uploaded too: %q, %q\nscagent: hint: leave them out with -gitignore\n", filepath.Join("b", ".env"), filepath.Join("b", "build"))
		for _, command := range []string{"submit -in b ok", "map -in {} ok ::: a b c"} {
			u.run(0, "%s", command)
			u.wantText("the messages of "+command, u.stderr, line)
		}

		u.wantSent("submit -in b -exclude .env -exclude build ok", "b/f", "")
		u.wantSent("submit -in b/build -in c/.env ok", ".env build/x build/y", "")
	})
}
