//go:build integration

package scenarios

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// durableLab is an agent with a journal, whose tasks are those of fileScript. The task for the input "hang" runs until it is
// stopped.
func durableLab(t *testing.T) *fetchLab {
	b := apitest.NewDurable(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.InputText == "hang" {
			<-ctx.Done()
			return tasks.Outcome{Code: tasks.Cancelled}
		}
		return fileScript(ctx, a)
	})
	t.Chdir(t.TempDir())
	return &fetchLab{Backend: b, t: t, addr: cmdtest.Serve(t, server.NewHandler(b, server.Options{}))}
}

// startMap starts map with a pipe as its standard input.
func (l *fetchLab) startMap(args ...string) (c *cmdtest.Console, inputs io.Writer, status <-chan int) {
	r, w := io.Pipe()
	l.t.Cleanup(func() { w.Close() })
	c, ended := cmdtest.NewConsole(""), make(chan int, 1)
	c.Stdin = r
	go func() { ended <- command.Run(&c.Env, append([]string{"map", "-addr", l.addr}, args...)) }()
	return c, w, ended
}

func TestMapSaysThatItWasCancelledBetweenTwoInputs(t *testing.T) {
	l := durableLab(t)
	c, inputs, status := l.startMap("good")
	io.WriteString(inputs, "a\n")
	run := l.done(1)[0].Run.String()
	l.call(0, "", "cancel", run)
	if got := <-status; got != cmdutil.ExitCancelled || !strings.Contains(c.Err.String(), "1 done, 0 failed, 0 cancelled, 0 never started, and the remaining inputs weren't read") {
		t.Errorf("map = %d, %q; want %d and how far it came", got, &c.Err, cmdutil.ExitCancelled)
	}
	l.call(cmdutil.ExitOwn, "was interrupted before its last input\nscagent: hint: run scagent map on the remaining inputs\n", "wait", run)
	c = cmdtest.NewConsole("")
	if command.Run(&c.Env, []string{"retry", "-addr", l.addr, run}); !strings.Contains(c.Err.String(), "the retry doesn't include inputs that it never read") {
		t.Errorf("retry says %q", &c.Err)
	}
}

func TestInputsThatAgentHasNotAcceptedCountAsNeverStarted(t *testing.T) {
	l := durableLab(t)
	c, _, status := l.startMap("-j", "1", "good", ":::", "hang", "b", "c", "d")
	for len(l.Tasks(tasks.ID{}, []tasks.State{tasks.StateRunning}, 1)) == 0 {
		time.Sleep(time.Millisecond)
	}
	c.SignalQueue <- os.Interrupt
	if got := <-status; got != cmdutil.ExitCancelled || !strings.Contains(c.Err.String(), "0 done, 0 failed, 1 cancelled, 3 never started") {
		t.Errorf("map = %d, %q", got, &c.Err)
	}
}

func TestMapThatIsInterruptedBeforeItsFirstInputStopsNoTasks(t *testing.T) {
	l := durableLab(t)
	c, _, status := l.startMap("-bar", "good")
	waitFor(t, func() bool { return len(l.Runs(1)) == 1 })

	c.SignalQueue <- os.Interrupt
	if got, want := <-status, "scagent: no tasks were submitted\n"; got != cmdutil.ExitCancelled || c.Err.String() != want {
		t.Errorf("map = %d, %q; want %d, %q", got, &c.Err, cmdutil.ExitCancelled, want)
	}
}

func TestFetchUsesDirectoryOfSubmit(t *testing.T) {
	l := durableLab(t)
	for flag, file := range map[string]string{"-n=1": "a.out", "-all": "w2/a.out"} {
		id := strings.TrimSpace(l.call(0, "", "submit", "-q", flag, "-detach", "-out", "a.out", "-out-dir", "dir", "good", "a"))
		l.call(0, "", "wait", id)
		l.call(0, "", "fetch", id)
		if _, err := os.Stat(filepath.Join("dir", file)); err != nil {
			t.Errorf("submit %s: %v", flag, err)
		}
	}
}
