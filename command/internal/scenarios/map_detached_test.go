//go:build integration

package scenarios

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/apitest"
)

// fileScript makes a file that is named by the last argument. It fails for "bad", unless the program is "better".
func fileScript(_ context.Context, a *execution.Attempt) tasks.Outcome {
	argv := a.Task.Argv
	in := argv[len(argv)-1]
	o := tasks.Outcome{Outputs: []tasks.OutputFile{{Name: in + ".out", Mode: 0o644, Content: tasks.Content{Inline: []byte(strings.Join(argv, " "))}}}}
	if in == "bad" && argv[0] != "better" {
		fmt.Fprintln(a.Stderr, "\x1b[31mno such input\x1b[0m")
		o.Code, o.Exit, o.Text = tasks.Exit, 3, "exit status 3"
	}
	return o
}

func TestDetachedMapIsFetchedAndRetried(t *testing.T) {
	b := apitest.NewDurable(t, fileScript)
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))
	t.Chdir(t.TempDir())
	run := func(want int, args ...string) (stdout, stderr string) {
		t.Helper()
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, append([]string{args[0], "-addr", addr}, args[1:]...)); status != want {
			t.Fatalf("%v: status %d, want %d: %s", args, status, want, c.Err.String())
		}
		return c.Out.String(), c.Err.String()
	}
	id, _ := run(0, "map", "-detach", "-out", "{}.out:got/{}", "good", ":::", "a", "bad")
	id = strings.TrimSpace(id)
	if _, stderr := run(1, "wait", id); !strings.Contains(stderr, "exit status 3: no such input") {
		t.Errorf("wait says %q", stderr)
	}
	if stdout, _ := run(0, "status", id); !strings.Contains(stdout, "1/2 done, 1 failed") || !strings.Contains(stdout, "exit status 3: no such input") {
		t.Errorf("status says %q", stdout)
	}
	run(0, "fetch", "-out-dir", "dir", id)
	for name, want := range map[string]string{"dir/got/a": "good a", "dir/got/bad.failed": "good bad"} {
		if got, err := os.ReadFile(filepath.FromSlash(name)); err != nil || string(got) != want {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
	again, _ := run(0, "retry", id, "--", "better", "{}")
	again = strings.TrimSpace(again)
	run(0, "wait", again)
	run(0, "fetch", again)
	if got, err := os.ReadFile("got/bad"); err != nil || string(got) != "better bad" {
		t.Errorf("the file of the second try has %q, %v", got, err)
	}
	if _, stderr := run(0, "retry", again); !strings.Contains(stderr, "nothing to retry") {
		t.Errorf("retry of a run without failures says %q", stderr)
	}
	other, _ := run(0, "map", "-detach", "good", ":::", "bad")
	run(1, "wait", strings.TrimSpace(other))
	list, _ := run(0, "tasks", "-state", "failed")
	task := strings.Fields(list[strings.Index(list, "\n")+1:])[0]
	single, _ := run(0, "retry", task, "--", "better")
	if stdout, _ := run(0, "wait", strings.TrimSpace(single)); strings.Contains(stdout, "failed") {
		t.Errorf("the repeated task ends with %q", stdout)
	}
	if _, stderr := run(0, "cancel", "-all"); !strings.Contains(stderr, "nothing to cancel: there are no unfinished jobs") {
		t.Errorf("cancel -all says %q", stderr)
	}
	if _, stderr := run(0, "tasks", "-limit", "1"); !strings.Contains(stderr, "showing only 1 job\n") {
		t.Errorf("tasks says %q", stderr)
	}
}

func TestDetachedMapNeedsStateDirectory(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"map", "-addr", addr, "-detach", "echo", ":::", "a"}); status != cmdutil.ExitOwn || !strings.Contains(c.Err.String(), "needs an agent with a state directory") {
		t.Errorf("status %d, %q", status, c.Err.String())
	}
}

// The new command of retry gets the inputs as that of map would.
func TestRetryFillsInNewCommand(t *testing.T) {
	t.Parallel()
	ran := make(chan string, 10)
	b := apitest.NewDurable(t, func(_ context.Context, a *execution.Attempt) (o tasks.Outcome) {
		if a.Task.Argv[0] == "bad" {
			o.Code, o.Exit, o.Text = tasks.Exit, 1, "exit status 1"
			return o
		}
		ran <- strings.Join(a.Task.Argv, " ")
		return o
	})
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))
	run := func(stdin string, args ...string) string {
		t.Helper()
		c := cmdtest.NewConsole(stdin)
		if status := command.Run(&c.Env, append([]string{args[0], "-addr", addr}, args[1:]...)); status != 0 {
			t.Fatalf("%v: status %d: %s", args, status, c.Err.String())
		}
		return strings.TrimSpace(c.Out.String())
	}
	for _, test := range []struct{ mapArgs, stdin, command, want string }{
		{"bad ::: a", "", "x", "x a"},
		{"bad ::: a.b", "", "x {.} {1} {#}", "x a a.b 1"},
		{"bad ::: a ::: b", "", "x", "x a b"},
		{"-array 10-10 bad", "", "x {#} {}", "x 1 10"},
		{"-array 10-10 bad", "", "x", "x"},
		{"-header -colsep , bad", "file,size\na,2\n", "x {size} {file}", "x 2 a"},
		{"-N 2 bad", "a\n", "x {1} {2}", "x a"},
	} {
		id := run(test.stdin, append([]string{"map", "-detach"}, strings.Fields(test.mapArgs)...)...)
		for !strings.Contains(run("", "status", id), "1 failed") {
			time.Sleep(10 * time.Millisecond)
		}
		run("", append([]string{"retry", id, "--"}, strings.Fields(test.command)...)...)
		if got := <-ran; got != test.want {
			t.Errorf("map %s, retry -- %s: runs %q, want %q", test.mapArgs, test.command, got, test.want)
		}
	}
}

func TestFetchUsesDirectoryOfMap(t *testing.T) {
	addr := cmdtest.Serve(t, server.NewHandler(apitest.NewDurable(t, fileScript), server.Options{}))
	t.Chdir(t.TempDir())
	dir := t.TempDir()
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"map", "-addr", addr, "-detach", "-out", "*.out", "-out-dir", dir, "good", ":::", "a"}); status != 0 {
		t.Fatal(c.Err.String())
	}
	id := strings.TrimSpace(c.Out.String())
	for _, args := range [][]string{{"wait", "-addr", addr, id}, {"fetch", "-addr", addr, id}} {
		if status := command.Run(&c.Env, args); status != 0 {
			t.Fatal(c.Err.String())
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "1", "a.out")); err != nil {
		t.Error(err)
	}
}

func TestFetchContinuesAfterPathThatCannotBeWritten(t *testing.T) {
	addr := cmdtest.Serve(t, server.NewHandler(apitest.NewDurable(t, func(_ context.Context, a *execution.Attempt) (o tasks.Outcome) {
		for _, name := range a.Task.Outputs {
			o.Outputs = append(o.Outputs, tasks.OutputFile{Name: name, Mode: 0o644, Content: tasks.Content{Inline: []byte("x")}})
		}
		return o
	}), server.Options{}))
	t.Chdir(t.TempDir())
	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"map", "-addr", addr, "-detach", "-out", "{}.1:{}/1", "-out", "{}.2:rest/{}", "x", ":::", "a", "b", "c"})
	id := strings.TrimSpace(c.Out.String())
	cmdtest.NewConsole("").Want(t, []string{"wait", "-addr", addr, id}, 0, "", "")
	fetch := func(want int, message string, files ...string) {
		t.Helper()
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, []string{"fetch", "-addr", addr, id}); status != want || !strings.Contains(c.Err.String(), message) {
			t.Errorf("fetch = %d, %q; want %d, %q", status, c.Err.String(), want, message)
		}
		for _, name := range files {
			if _, err := os.Stat(name); err != nil {
				t.Error(err)
			}
		}
	}
	if err := os.WriteFile("b", nil, 0o644); err != nil { // in place of a directory
		t.Fatal(err)
	}
	fetch(1, "write b: not a directory", "a/1", "c/1", "rest/a", "rest/b", "rest/c")
	os.Remove("b")
	fetch(0, "downloaded 6 files from 3 tasks", "b/1")
}

// The status of the run has the errors, grouped by cause.
func TestFetchOmitsTasksThatMadeNoFile(t *testing.T) {
	const missing = `output "*.txt" was not made`
	addr := cmdtest.Serve(t, server.NewHandler(apitest.NewDurable(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.InputText == "good" {
			return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "a.txt", Mode: 0o644, Content: tasks.Content{Inline: []byte("x")}}}}
		}
		var packed bytes.Buffer
		w := filetree.NewWriter(&packed)
		if err := cmp.Or(w.Note(missing), w.Close()); err != nil {
			t.Error(err)
		}
		return tasks.Outcome{Code: tasks.Failed, Text: missing, Outputs: []tasks.OutputFile{{Name: ".", Mode: uint32(fs.ModeIrregular), Content: tasks.Content{Inline: packed.Bytes()}}}}
	}), server.Options{}))
	t.Chdir(t.TempDir())
	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"map", "-addr", addr, "-detach", "-out", "*.txt", "x", ":::", "bad", "good", "worse"})
	id := strings.TrimSpace(c.Out.String())
	command.Run(&cmdtest.NewConsole("").Env, []string{"wait", "-addr", addr, id})
	cmdtest.NewConsole("").Want(t, []string{"fetch", "-addr", addr, id}, 0, "", "scagent: downloaded 1 file from 1 task\n")
}

// fetchLab is an agent with a detached run of map, whose tasks make the large files a.out and b.out.
type fetchLab struct {
	*apitest.Backend
	t       *testing.T
	addr    string
	run     string
	release func() // lets the task of b end
	// afterResults is called when the agent has sent results.
	afterResults func()
}

func newFetchLab(t *testing.T) *fetchLab {
	released := make(chan struct{})
	l := &fetchLab{t: t, release: sync.OnceFunc(func() { close(released) }), afterResults: func() {}}
	l.Backend = apitest.NewDurable(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.InputText == "b" {
			<-released
		}
		return leaveBig(&l.Backend)(ctx, a)
	})
	t.Cleanup(l.release)
	h := server.NewHandler(l, server.Options{})
	l.addr = cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r)
		if strings.HasSuffix(r.URL.Path, "/events") && r.FormValue("follow") == "0" {
			l.afterResults()
		}
	}))
	t.Chdir(t.TempDir())
	l.run = strings.TrimSpace(l.call(0, "", "map", "-q", "-detach", "-out", "{}.out", "{}.out", ":::", "a", "b"))
	return l
}

// call runs a command, checks its status and the end of its messages, and returns its output.
func (l *fetchLab) call(status int, said string, args ...string) string {
	l.t.Helper()
	c := cmdtest.NewConsole("")
	got := command.Run(&c.Env, append([]string{args[0], "-addr", l.addr}, args[1:]...))

	removal := regexp.MustCompile(`at \S+, because a user or a program requested it`)
	if got != status || !strings.HasSuffix(removal.ReplaceAllString(c.Err.String(), "on request"), said) {
		l.t.Errorf("%q = %d, %q; want %d, %q", args, got, &c.Err, status, said)
	}
	return c.Out.String()
}

// done waits until n tasks are done, and returns them.
func (l *fetchLab) done(n int) []tasks.Result {
	for ; ; time.Sleep(time.Millisecond) {
		if rs := l.Tasks(tasks.ID{}, []tasks.State{tasks.StateDone}, n); len(rs) == n {
			for _, r := range rs { // lists read the journal, so they have an end a moment before its run counts it
				l.call(0, "", "wait", r.ID.String())
			}
			return rs
		}
	}
}

func TestFetchKeepsFilesOfTaskThatEndsMeanwhile(t *testing.T) {
	l := newFetchLab(t)
	l.done(1)
	l.afterResults = func() {
		l.release()
		l.done(2)
	}

	missing := "warning: missing 1 of 2 results, because the job hasn't finished\nscagent: hint: follow it with: scagent attach " + l.run[len(l.run)-8:]
	l.call(0, "downloaded 1 file from 1 task\nscagent: "+missing+"\n", "fetch", l.run)
	l.call(0, "downloaded 2 files from 2 tasks\n", "fetch", l.run)
}

func TestFetchOfOneTaskLeavesRunComplete(t *testing.T) {
	l := newFetchLab(t)
	l.release()
	l.call(0, "downloaded 1 file from 1 task\n", "fetch", l.done(2)[0].ID.String())
	if _, err := os.Stat("a.out"); err != nil {
		t.Errorf("the file is not at the path of map: %v", err)
	}
	l.call(0, "downloaded 2 files from 2 tasks\n", "fetch", l.run)
}

func TestFetchOfTaskWithEmptyInputUsesPathOfMap(t *testing.T) {
	l := newFetchLab(t)
	l.release()
	l.done(2)
	l.call(0, "", "map", "-q", "-detach", "-out", "o{#}", "o{#}", ":::", "")
	l.call(0, "", "fetch", l.done(3)[2].ID.String())
	if _, err := os.Stat("o1"); err != nil {
		t.Error(err)
	}
}

func TestFetchBringsFilesThatAreLeft(t *testing.T) {
	l := newFetchLab(t)
	l.release()
	if err := l.DropFiles(l.done(2)[0].ID); err != nil {
		t.Fatal(err)
	}
	l.call(1, "files of 1 task\nscagent: note: the job's files or output were removed on request\n"+
		"scagent: hint: unless you already downloaded them, submit the task again\nscagent: downloaded 1 file from 1 task\n", "fetch", l.run)
}

func TestFetchAfterRemovalSaysOnceThatFilesAreGone(t *testing.T) {
	l := newFetchLab(t)
	l.release()
	l.done(2)
	l.call(0, "", "fetch", l.run)
	l.call(0, "downloaded 2 files from 2 tasks\n", "fetch", l.run)

	if err := l.DropFiles(l.done(2)[0].Run); err != nil {
		t.Fatal(err)
	}

	c := cmdtest.NewConsole("")
	status := cmdtest.Run(&c.Env, []string{"fetch", "-addr", l.addr, l.run})
	said := c.Err.String()
	if status != 1 || countMessages(said) != 2 || strings.Count(said, "were removed") != 1 || !strings.Contains(said, "no longer has the files of 2 tasks") {
		t.Errorf("fetch = %d, %q; want 1, and one error about the files with its reason", status, said)
	}
}

// Each request waits half a second for the worker.
func TestDetachedTaskForUnknownWorkerFailsSoon(t *testing.T) {
	t.Parallel()
	h := server.NewHandler(apitest.NewDurable(t, fileScript), server.Options{})
	var requests atomic.Int32
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			requests.Add(1)
		}
		h.ServeHTTP(w, r)
	}))
	c := cmdtest.NewConsole("")
	status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-detach", "-on", "nobody", "true"})
	if status == 0 || !strings.Contains(c.Err.String(), `no worker is named "nobody"`) || requests.Load() > 2 {
		t.Errorf("status %d after %d requests, %q; want an error after at most 2", status, requests.Load(), &c.Err)
	}
}
