//go:build integration

package scenarios

import (
	"context"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/test/harness/apitest"
)

// withoutOutputs runs tasks that make no files.
func withoutOutputs(**apitest.Backend) apitest.Run {
	return func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} }
}

func TestFetchSaysThatNoFileMatches(t *testing.T) {
	l := newFetchLab(t)
	l.done(1)
	l.call(1, `no file that matches "*.gz" or "x"`+"\nscagent: note: it produced \"a.out\"\nscagent: note: 1 of its tasks hasn't finished yet\n", "fetch", l.run, "*.gz", "x")
}

func TestFetchSaysThatNoFilesWereMade(t *testing.T) {
	l := newDurableLab(t, withoutOutputs)
	ended := strings.TrimSpace(l.call(0, "", "submit", "-q", "-detach", "x"))
	l.call(0, "", "wait", ended)
	l.call(1, "has no files to fetch\nscagent: hint: to keep a job's files, list them with -out when you submit it\n", "fetch", ended, "*.gz")

	waiting := strings.TrimSpace(l.call(0, "", "submit", "-q", "-at", "+1h", "-out", "f", "x"))
	l.call(1, "hasn't produced any files yet\nscagent: note: 1 of its tasks hasn't finished yet\n", "fetch", waiting)
}

func TestSecondSubmitWithKeySaysThatFilesWereFetched(t *testing.T) {
	l := newDurableLab(t, leaveBig)
	l.call(0, "", "submit", "-key", "k", "-out", "f", "f")
	l.call(0, "has the same -key\n", "submit", "-key", "k", "-out", "f", "f")

	if err := l.DropFiles(l.done(1)[0].ID); err != nil {
		t.Fatal(err)
	}

	c := cmdtest.NewConsole("")
	status := cmdtest.Run(&c.Env, []string{"submit", "-addr", l.addr, "-key", "k", "-out", "f", "f"})
	if status != cmdutil.ExitOwn {
		t.Errorf("submit = %d, want %d", status, cmdutil.ExitOwn)
	}
	cmdtest.WantMessage(t, c.Err.String(), "were already downloaded, and the agent has removed its copy\n")
	cmdtest.WantMessage(t, c.Err.String(), "a user or a program requested it\nscagent: hint: to run the job again, use a different -key\n")
}

func TestSecondSubmitWithKeySaysThatNoFilesWereMade(t *testing.T) {
	l := newDurableLab(t, withoutOutputs)
	l.call(0, "", "submit", "-key", "k", "x")
	l.call(0, "produced no files\nscagent: note: it ran with the -out flags that it was first submitted with\n", "submit", "-key", "k", "-out", "f", "x")
}

// The keepers have the files of a job with a key, so the local agent finds them only by their task.
func TestSecondSubmitWithKeyBringsFilesFromOwnerOfJob(t *testing.T) {
	l := newDurableLab(t, leaveBig)
	l.call(0, "", "submit", "-q", "-detach", "-key", "k", "-out", "f", "f")

	h := server.NewHandler(l, server.Options{})
	l.addr = cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/blobs/") {
			r.URL.Path = "/v1/blobs/" + strings.Repeat("0", 64)
		}
		h.ServeHTTP(w, r)
	}))
	l.call(0, "", "submit", "-key", "k", "-out", "f", "f")
	if _, err := os.Stat("f"); err != nil {
		t.Error(err)
	}
}

// newDurableLab returns a fetchLab without a run.
func newDurableLab(t *testing.T, run func(**apitest.Backend) apitest.Run) *fetchLab {
	l := &fetchLab{t: t}
	l.Backend = apitest.NewDurable(t, run(&l.Backend))
	l.addr = cmdtest.Serve(t, server.NewHandler(l, server.Options{}))
	t.Chdir(t.TempDir())
	return l
}

func TestFetchAndStatusSayThatFilesWereDropped(t *testing.T) {
	const dropped = phrase.FilesDroppedText + "n1"
	l := newDurableLab(t, func(**apitest.Backend) apitest.Run {
		return func(context.Context, *execution.Attempt) tasks.Outcome {
			return tasks.Outcome{Code: tasks.Cancelled, Text: dropped}
		}
	})
	id := strings.TrimSpace(l.call(0, "", "submit", "-q", "-detach", "-out", "f", "x"))

	l.call(cmdutil.ExitCancelled, "", "wait", id)
	l.call(1, dropped+"\n", "fetch", id)
	if got := l.call(0, "", "status", id); !strings.Contains(got, dropped) {
		t.Errorf("status prints %q, want %q in it", got, dropped)
	}
}

func TestInputOfJobWithoutAfterGetsHint(t *testing.T) {
	l := newDurableLab(t, withoutOutputs)
	id := strings.TrimSpace(l.call(0, "", "submit", "-q", "-detach", "x"))

	l.call(cmdutil.ExitOwn, "add -after "+id+"\n", "submit", "-in", id+":x", "ls")
	if got := transfer.ExplainMissingInput(transfer.InputFile{Path: "measurements", Name: "measurements"}, os.ErrNotExist); got != os.ErrNotExist {
		t.Errorf("a plain file gets the error %q", got)
	}
}
