//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/apitest"
)

// retryScript prints its worker, its arguments and its input files, and returns the file out with the same text. The
// command "fail-on" fails if an argument is its worker, or equals its last argument. "slow" takes a minute, and "saves" takes
// three seconds to stop.
func retryScript(store func(hash string) io.Reader) apitest.Run {
	return func(ctx context.Context, a *execution.Attempt) (o tasks.Outcome) {
		argv := a.Task.Argv
		text := strings.Join(slices.Concat([]string{a.Node}, argv[1:], inputTexts(a.Task, store)), " ") + "\n"
		io.WriteString(a.Stdout, text)
		if len(a.Task.Outputs) > 0 {
			o.Outputs = []tasks.OutputFile{{Name: a.Task.Outputs[0], Mode: 0o644, Content: tasks.Content{Inline: []byte(text)}}}
		}

		switch last := len(argv) - 1; {
		case argv[0] == "saves":
			<-ctx.Done()
			time.Sleep(3 * time.Second)
			o.Code = tasks.Cancelled
		case argv[0] == "slow":
			select {
			case <-time.After(time.Minute):
			case <-ctx.Done():
				o.Code = tasks.Cancelled
			}
		case argv[0] == "fail", argv[0] == "fail-on" && (slices.Contains(argv, a.Node) || slices.Contains(argv[:last], argv[last])):
			o.Code = tasks.Exit
			o.Exit = 3
		}
		return o
	}
}

// inputTexts returns NAME=CONTENT for each input file of a task, sorted.
func inputTexts(t *tasks.Task, store func(hash string) io.Reader) (texts []string) {
	open := func(c *tasks.Content) io.Reader {
		if c.Blob != "" {
			return store(c.Blob)
		}
		return bytes.NewReader(c.Inline)
	}

	for _, in := range t.Inputs {
		content, _ := io.ReadAll(open(&in.Content))
		texts = append(texts, fmt.Sprintf("%s=%s", in.Name, content))
	}
	if t.Tree != nil {
		r := filetree.NewReader(open(t.Tree))
		for e, _, err := r.Next(); err == nil; e, _, err = r.Next() {
			if content, _ := io.ReadAll(r); !e.Mode.IsDir() {
				texts = append(texts, fmt.Sprintf("%s=%s", e.Name, content))
			}
		}
	}
	slices.Sort(texts)
	return texts
}

// retryUser types commands for an agent with the workers w1 and w2, in an empty directory.
type retryUser struct {
	t       *testing.T
	backend *apitest.Backend
	stderr  string // of the last command
}

func asRetryUser(t *testing.T, test func(u *retryUser)) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		u := &retryUser{t: t}
		u.backend = apitest.NewDurable(t, retryScript(u.readBlob))
		test(u)
	})
}

func (u *retryUser) readBlob(hash string) io.Reader {
	f, _, err := u.backend.OpenBlob(hash)
	if err != nil {
		return strings.NewReader(err.Error())
	}
	defer f.Close()
	content, _ := io.ReadAll(f)
	return bytes.NewReader(content)
}

// run runs a command line, checks its exit status, and returns its standard output.
func (u *retryUser) run(status int, format string, a ...any) string {
	u.t.Helper()
	c := cmdtest.NewConsole("")
	c.FindAgent = func(string) (*client.Client, error) {
		return client.ForHandler(server.NewHandler(u.backend, server.Options{})), nil
	}

	line := fmt.Sprintf(format, a...)
	if got := command.Run(&c.Env, strings.Fields(line)); got != status {
		u.t.Fatalf("scagent %s = %d, %q; want %d", line, got, c.Err.String(), status)
	}
	u.stderr = c.Err.String()
	return strings.TrimSpace(c.Out.String())
}

// failedJob submits a detached job, and waits for it to end with a status.
func (u *retryUser) failedJob(status int, line string) string {
	u.t.Helper()
	id := u.run(0, "%s", line)
	u.run(status, "wait %s", id)
	return id
}

func (u *retryUser) wantText(what, got, want string) {
	u.t.Helper()
	if got != want {
		u.t.Errorf("%s = %q, want %q", what, got, want)
	}
}

func (u *retryUser) wantMessage(part string) {
	u.t.Helper()
	if !strings.Contains(u.stderr, part) {
		u.t.Errorf("the messages are %q, want %q among them", u.stderr, part)
	}
}

func (u *retryUser) write(name, text string) {
	u.t.Helper()
	os.MkdirAll(filepath.Dir(name), 0o755) // WriteFile fails without it
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		u.t.Fatal(err)
	}
}

func (u *retryUser) wantFile(name, want string) {
	u.t.Helper()
	got, err := os.ReadFile(name)
	if err != nil || strings.TrimSpace(string(got)) != want {
		u.t.Errorf("%s has %q, %v; want %q", name, got, err, want)
	}
}

func TestFirstIDStandsForRetries(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(3, "submit -detach -on w1 -key k -out result fail one")
		second := u.run(0, "retry %s -- fail two", id)
		if u.stderr != "" {
			u.t.Errorf("retry says %q beside its id, want nothing", u.stderr)
		}
		u.run(3, "wait %s", id)
		u.run(0, "retry %s -- good three", id)

		u.run(0, "wait %s", id)
		u.run(3, "wait %s", second)
		u.wantText("logs of the job", u.run(0, "logs %s", id), "w1 three")
		u.wantText("logs of its second round", u.run(0, "logs %s", second), "w1 two")
		u.wantText("the output of a submission with its key", u.run(0, "submit -key k fail"), "w1 three")
		u.run(0, "submit -after %s,%s good", id, second)
		u.run(0, "fetch %s", id)
		u.wantFile("result", "w1 three")

		list := u.run(0, "tasks")
		if !strings.Contains(list, id+"  good three  done") || strings.Contains(list, "failed") {
			t.Errorf("the list is\n%s\nwant the job once, as done", list)
		}
		u.wantText("retry of a job that is done", u.run(0, "retry %s", second), "")
	})
}

func TestCancelOfFirstIDStopsRound(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(1, "map -detach fail-on b ::: a b")
		round := u.run(0, "retry %s -- slow", id)
		u.wantText("a retry while the last one runs", u.run(0, "retry %s", id), "")

		u.run(0, "cancel %s", id)
		u.run(cmdutil.ExitCancelled, "wait %s", round)
	})
}

func TestRetryNamesJobsThatItBlocked(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		test := u.failedJob(3, "submit -detach fail")
		deploy := u.failedJob(cmdutil.ExitCancelled, "map -detach -after "+test+" good ::: 1 2")
		report := u.failedJob(cmdutil.ExitCancelled, "submit -detach -after "+deploy+" good")

		u.run(cmdutil.ExitFailed, "retry %s", deploy)
		u.wantMessage("scagent retry " + test + " " + deploy)

		start := time.Now()
		u.run(0, "retry %s -- slow", test)
		u.wantMessage("scagent retry " + deploy + " " + report + "\n")

		u.run(0, "retry -wait %s %s", report, deploy)
		if took := time.Since(start); took < time.Minute {
			t.Errorf("the later jobs had ended after %v, before the test that takes a minute", took)
		}
	})
}

func TestRetryWaitWritesFilesOfRound(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(1, "submit -detach -all -out conf fail-on w2")
		u.wantText("the output", u.run(1, "retry -wait %s", id), "w2: w2 w2")
		u.wantText("the output", u.run(0, "retry -wait -out-dir got %s -- good", id), "w2: w2")
		u.wantFile("got/w2/conf", "w2")
	})
}

func TestRetryReplacesTarget(t *testing.T) {
	for name, c := range map[string]struct{ submit, change, want string }{
		"one task, -on":     {"submit -detach -on w1 fail-on w1", "-on w2", "w2 w1"},
		"one task, -where":  {"submit -detach -on w1 fail-on w1", `-where name=="w2"`, "w2 w1"},
		"any worker":        {`submit -detach -one -where name=="w1" fail-on w1`, `-where name!="" -except w1`, "w2 w1"},
		"a list":            {"map -detach -on w1 fail-on w1 ::: a", "-on w2", "w2 w1 a"},
		"a host per input":  {"map -detach -on {} fail-on w1 ::: w1", "-on w2", "w2 w1"},
		"one of some hosts": {`submit -detach -where name=="w1" fail-on w1`, "-on w2", "w2: w2 w1"},
	} {
		t.Run(name, func(t *testing.T) {
			asRetryUser(t, func(u *retryUser) {
				id := u.run(0, "%s", c.submit)
				time.Sleep(time.Minute)
				u.wantText("the output", u.run(0, "retry -wait %s %s", c.change, id), c.want)
				u.run(0, "wait %s", id)
			})
		})
	}
}

func TestRetryLeavesTaskOfExcludedHostFailed(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(2, "submit -detach -all fail")
		u.wantText("the output", u.run(0, "retry -wait -except w1 %s -- good", id), "w2: w2")
		u.run(1, "wait %s", id)

		u.run(cmdutil.ExitFailed, "retry -on w2 %s", id)
		u.wantMessage("leaves no worker for the tasks")
	})
}

func TestRetryRejectsExceptionOfAllNamedWorkers(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(1, "map -detach -on w1 fail ::: a")
		u.run(cmdutil.ExitFailed, "retry -except w1 %s", id)
		u.wantMessage("the job runs only on w1")

		u.run(0, "retry -wait -on w1,w2 -except w1 %s -- good", id)
	})
}

func TestExceptAfterOnReturnsToTargetOfJob(t *testing.T) {
	for line, status := range map[string]int{"map -detach fail ::: a": 1, "submit -detach fail": 3, "submit -detach -on w2 fail": 3} {
		asRetryUser(t, func(u *retryUser) {
			id := u.failedJob(status, line)
			u.run(status, "retry -wait -on w1 %s", id)
			u.wantText("the worker", u.run(0, "retry -wait -except w1 %s -- good", id)[:2], "w2")
		})
	}
}

func TestRetryWithTimeoutZeroHasNoLimit(t *testing.T) {
	for _, line := range []string{"map -detach -timeout 1s slow ::: a", "submit -detach -timeout 1s slow"} {
		asRetryUser(t, func(u *retryUser) {
			id := u.run(0, "%s", line)
			time.Sleep(time.Minute)

			began := time.Now()
			u.run(0, "retry -wait -timeout 0 %s", id)
			u.wantText("its time", time.Since(began).Round(time.Minute).String(), "1m0s")
		})
	}
}

func TestRetrySendsChangedFilesOnlyOnRequest(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		for _, name := range []string{"src/a", "data/b", "conf/c"} {
			u.write(name, "old")
		}
		id := u.failedJob(3, "submit -detach -on w1 -in src -in data -in conf/c fail")
		u.write("src/a", "new")
		u.write("conf/c", "new")

		u.wantText("the output", u.run(3, "retry -wait %s", id), "w1 c=old data/b=old src/a=old")
		u.wantMessage("conf/c, src/a have changed, but the retry of ")
		u.wantMessage("uses the old versions")

		u.wantText("the output", u.run(3, "retry -wait -in src %s", id), "w1 c=old data/b=old src/a=new")
		u.wantMessage(": conf/c has changed, but")

		u.write("data/b", "new")
		u.wantText("the output", u.run(3, "retry -wait -in conf/c -in data/b:data/b %s", id), "w1 c=new data/b=new src/a=new")
		if strings.Contains(u.stderr, "changed") {
			t.Errorf("with all files sent again, the messages are %q", u.stderr)
		}
	})
}

func TestRetrySendsFileOfEachInput(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		for _, name := range []string{"a", "b", "script"} {
			u.write(name, "old")
		}
		id := u.failedJob(1, "map -detach -on w1 -in script -in {} fail-on b ::: a b")
		u.write("b", "new")
		u.wantText("the output", u.run(0, "retry -wait -in {} %s -- good", id), "w1 b b=new script=old")
	})
}

func TestWarningOfChangedFileHasFlagsThatSendIt(t *testing.T) {
	for _, c := range []struct{ job, change, flags, want string }{
		{"map -in {} fail ::: data/b", "data/b", "-in {}", "w1 data/b data/b=new"},
		{"submit -in data/b fail", "data/b", "-in data/b", "w1 b=new"},
		{"submit -in data/b:other fail", "data/b", "-in data/b:other", "w1 other=new"},
		{"submit -in data fail", "data/b", "-in data/b:data/b", "w1 data/b=new data/sub/c=old"},
		{"submit -in data fail", "-data/sub", "-in data", "w1 data/b=old"},
	} {
		t.Run(c.flags, func(t *testing.T) {
			asRetryUser(t, func(u *retryUser) {
				u.write("data/b", "old")
				u.write("data/sub/c", "old")
				status := 3
				if strings.HasPrefix(c.job, "map") {
					status = 1
				}
				id := u.failedJob(status, strings.Replace(c.job, " ", " -detach -on w1 ", 1))

				if deleted, is := strings.CutPrefix(c.change, "-"); is {
					os.RemoveAll(deleted)
				} else {
					u.write(c.change, "new")
				}

				u.run(status, "retry -wait %s", id)
				u.wantMessage("retry with: " + c.flags + "\n")
				u.wantText("the output", u.run(status, "retry -wait %s %s", c.flags, id), c.want)
			})
		})
	}
}

func TestRetryWaitCountsTasksOfList(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(3, "map -detach fail ::: a b c")
		u.run(1, "retry -wait %s -- fail-on b {}", id)
		u.wantMessage("scagent: this retry: 2 done, 1 failed\n")
	})
}

func TestDetachedSearchSucceeds(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.run(0, "map -detach -j 1 -halt now,success=1 fail-on a ::: a b c")
		u.run(0, "submit -after %s good", id)
		u.run(0, "wait %s", id)
		u.wantText("retry of the search", u.run(0, "retry %s", id), "")
		if status := u.run(0, "status %s", id); !strings.Contains(status, " done\n") {
			t.Errorf("the status is\n%s\nwant the state done", status)
		}

		u.failedJob(2, "map -detach -halt now,success=1 fail ::: a b")
	})
}

func TestFollowedSearchSucceeds(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.run(0, "map -j 1 -halt now,success=1 fail-on a ::: a b c")
		id := u.backend.Runs(1)[0].Run

		u.run(0, "wait %s", id)
		u.run(0, "submit -after %s good", id)
	})
}

func TestRetryOfDirectoryLeavesOutDeletedFiles(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.write("src/a", "old")
		u.write("src/gone", "old")
		id := u.failedJob(3, "submit -detach -on w1 -in src fail")
		os.Remove("src/gone")

		u.run(3, "retry -wait %s", id)
		u.wantMessage("src/gone has changed, but")
		u.wantText("the output", u.run(3, "retry -wait -in src %s", id), "w1 src/a=old")
	})
}

func TestRetryWaitReportsResultsOfTwoJobsWithOneName(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		first := u.failedJob(3, "submit -detach -on w1 -out result fail")
		second := u.failedJob(3, "submit -detach -on w2 -out result fail")

		u.run(1, "retry -wait %s %s -- good", first, second)
		u.wantMessage("result: another of these jobs has a result with the same name")
		u.wantFile("result", "w1")
	})
}

func TestRetryWaitSaysWhyRoundWaits(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(1, "map -detach fail ::: a")
		time.AfterFunc(time.Minute, func() { u.backend.Cancel(u.backend.Runs(1)[0].Run, tasks.StopCancel) })
		u.run(cmdutil.ExitCancelled, "retry -wait -except w1,w2 %s", id)
		u.wantMessage("waiting: ")

		u.run(0, "retry -wait -on w1 %s -- good", id)
	})
}

func TestScheduleShowsResultOfRetriedRun(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		schedule := u.run(0, "submit -every 1h fail")
		last := u.run(0, "retry %s", schedule)
		u.run(3, "wait %s", last)
		u.run(0, "retry -wait %s -- good", last)

		synctest.Wait()
		if status := u.run(0, "status %s", schedule); !strings.Contains(status, " done") {
			t.Errorf("the status is\n%s\nwant its last run as done", status)
		}
	})
}

func TestRetryOfOldRoundDoesNotRepeatSuccess(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(2, "submit -detach -all fail")
		old := u.run(0, "retry -on w1 %s", id)
		u.run(3, "wait %s", old)
		u.run(0, "retry -wait -on w1 %s -- good", id)

		u.wantText("retry of the round that was made up for", u.run(0, "retry %s", old), "")
		u.wantMessage("nothing to retry")
	})
}

func TestRetryWaitsForRetryOfAfterAny(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		first := u.failedJob(3, "submit -detach fail")
		second := u.failedJob(3, "submit -detach -after-any "+first+" fail")

		start := time.Now()
		u.run(0, "retry %s -- slow", first)
		u.run(0, "retry -wait %s -- good", second)
		if took := time.Since(start); took < time.Minute {
			t.Errorf("the later job had ended after %v, before the earlier one that takes a minute", took)
		}
	})
}

func TestRetryOfStoppingJobFails(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.run(0, "submit -detach saves")
		time.Sleep(time.Second)
		u.run(0, "cancel %s", id)

		u.run(cmdutil.ExitFailed, "retry %s", id)
		u.wantMessage("still stopping")
		u.run(cmdutil.ExitCancelled, "wait %s", id)
	})
}
