package command

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/apitest"
)

// taskBody stands for the process of a task. dir is its work directory.
type taskBody func(ctx context.Context, a *tasks.Attempt, dir string) tasks.Outcome

// resultLab is an agent whose workers have real work directories.
type resultLab struct {
	*apitest.Backend
	t    *testing.T
	addr string
}

// newResultLab starts the agent, and enters a directory with files, see enterDir.
func newResultLab(t *testing.T, run taskBody, files ...string) *resultLab {
	l := &resultLab{t: t}
	cfg := &workdir.Config{Root: t.TempDir()}
	l.Backend = apitest.NewDurable(t, func(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
		a.Open = l.open
		a.Keep = l.keep
		return workdir.Run(ctx, cfg, a, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome { return run(ctx, a, d.Path()) })
	})
	l.addr = serve(t, api.NewHandler(l, api.Options{}))
	enterDir(t, files...)
	return l
}

func (l *resultLab) open(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
	f, _, err := l.OpenBlob(c.Blob)
	return f, err
}

func (l *resultLab) keep(path string) (tasks.Content, error) {
	b, err := os.ReadFile(path)
	if err != nil || len(b) < tasks.MaxInlineBytes {
		return tasks.Content{Inline: b}, err
	}
	hash, size, err := l.Store.Put(context.Background(), bytes.NewReader(b), int64(len(b)))
	return tasks.Content{Blob: hash, Size: size}, err
}

// args returns the arguments of a command line, with the address of the agent.
func (l *resultLab) args(line string) []string {
	words := strings.Fields(line)
	return append([]string{words[0], "-addr", l.addr}, words[1:]...)
}

// run runs a command line, and returns its output and its messages.
func (l *resultLab) run(line string, status int) (stdout, stderr string) {
	l.t.Helper()
	c := newConsole("")
	if got := Run(&c.Env, l.args(line)); got != status {
		l.t.Fatalf("%s = %d, want %d: %s", line, got, status, &c.err)
	}
	return strings.TrimSpace(c.out.String()), c.err.String()
}

// deliver runs a command line of submit or map, with -detach followed by wait and fetch. It returns
// the messages about files.
func (l *resultLab) deliver(line string, status int) string {
	l.t.Helper()
	if !strings.Contains(line, "-detach") {
		_, said := l.run(line, status)
		return said
	}

	id, _ := l.run(line, 0)
	l.run("wait "+id, status)
	_, said := l.run("fetch "+id, 0)
	return said
}

// makeFiles makes the files that the arguments of a task name.
func makeFiles(a *tasks.Attempt, dir string) {
	for _, name := range a.Task.Argv[1:] {
		os.WriteFile(dir+"/"+name, []byte("new"), 0o644) // the test misses the file after an error
	}
}

func failsWithFiles(_ context.Context, a *tasks.Attempt, dir string) tasks.Outcome {
	makeFiles(a, dir)
	return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: "exit status 1"}
}

func TestOutAlwaysKeepsNamesWhenTaskFails(t *testing.T) {
	for _, c := range []struct{ line, report, other string }{
		{"submit -out a.bin -out-always *.xml test a.bin a.xml", "a.xml", "a.bin.failed"},
		{"submit -out * -out-always a.xml -detach test a.bin a.xml", "a.xml", "a.bin.failed"},
		{"submit -all -out a.bin -out-always a.xml test a.bin a.xml", "w2/a.xml", "w2/a.bin.failed"},
		{"map -out a.bin -out-always a.xml test {}.bin {}.xml ::: a", "1/a.xml", "1/a.bin.failed"},
		{"map -out {}.bin -out-always {}.xml test {}.bin {}.xml ::: a", "a.xml", "a.bin.failed"},
		{"map -detach -out {}.bin -out-always r:reports/{}.xml test {}.bin r ::: a", "reports/a.xml", "a.bin.failed"},
	} {
		t.Run(c.line, func(t *testing.T) {
			l := newResultLab(t, failsWithFiles, c.report)

			said := l.deliver(c.line, 1+strings.Count(c.line, "-all"))

			wantFiles(t, map[string]string{c.report: "new", c.other: "new"})
			if !strings.Contains(said, "is in "+c.other) {
				t.Errorf("the messages are %q, want one about %s", said, c.other)
			}
		})
	}
}

func TestOutAlwaysHoldsThroughRetry(t *testing.T) {
	l := newResultLab(t, failsWithFiles)
	first, _ := l.run("submit -detach -out-always a.xml -out-dir reports test a.xml", 0)
	l.run("wait "+first, 1)

	again, _ := l.run("retry "+first, 0)
	l.run("wait "+again, 1)
	l.run("fetch "+again, 0)

	wantFiles(t, map[string]string{"reports/a.xml": "new"})
}

func TestMissingFileOfOutAlwaysIsMentioned(t *testing.T) {
	l := newResultLab(t, failsWithFiles)

	said := l.deliver("submit -out a.bin -out-always a.xml test", 1)

	if !strings.Contains(said, `"a.xml" was not made`) || strings.Contains(said, "a.bin") {
		t.Errorf("the messages are %q, want one about a.xml only", said)
	}
}

func TestOutAlwaysWithOlderAgentIsExplained(t *testing.T) {
	l := &resultLab{t: t}
	l.addr = serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"error":{"code":"bad_request","message":"unknown field \"outputs_always\""}}`)
	}))

	if _, said := l.run("submit -out-always a.xml test", exitOwn); !strings.Contains(said, "-out-always needs a newer scagent") {
		t.Errorf("the message is %q", said)
	}
}

func TestSavedFilesArriveAfterInterrupt(t *testing.T) {
	for _, line := range []string{"submit -out state train state", "map -out {} train {} ::: state"} {
		t.Run(line, func(t *testing.T) {
			c := newConsole("")
			l := newResultLab(t, func(ctx context.Context, a *tasks.Attempt, dir string) tasks.Outcome {
				c.signals <- os.Interrupt
				<-ctx.Done()
				makeFiles(a, dir)
				return tasks.Outcome{Code: tasks.Cancelled}
			})

			if status := Run(&c.Env, l.args(line)); status != exitCancelled {
				t.Errorf("status %d, want %d", status, exitCancelled)
			}

			wantFiles(t, map[string]string{"state.failed": "new"})
			if !strings.Contains(c.err.String(), "is in state.failed") {
				t.Errorf("the messages are %q, want one about state.failed", &c.err)
			}
		})
	}
}

func TestRepeatedSIGTERMLeavesKillToCancel(t *testing.T) {
	c := newConsole("")
	killed := make(chan struct{})
	l := newResultLab(t, func(ctx context.Context, a *tasks.Attempt, _ string) tasks.Outcome {
		c.signals <- syscall.SIGTERM
		<-ctx.Done()
		c.signals <- syscall.SIGTERM
		<-a.Kill
		close(killed)
		return tasks.Outcome{Code: tasks.Cancelled}
	})
	Run(&c.Env, l.args("submit train"))

	_, said := l.run("cancel -kill -all", 0)

	<-killed
	if !strings.Contains(said, "killed 1 task") {
		t.Errorf("cancel -kill says %q, want that it has killed the task", said)
	}
}
