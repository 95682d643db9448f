package calls

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/harness/apitest"
)

// caller drives the command as a package does. Its agent has two workers with two slots each.
type caller struct {
	*testing.T
	backend *apitest.Backend
	handler http.Handler
	client  *client.Client // of the command
	console *cmdtest.Console
	stdin   *io.PipeWriter
	stdout  *json.Decoder
	status  chan int
	ready   *ready

	hanging  atomic.Int32
	lastTask atomic.Pointer[tasks.Task]
}

// inBubble runs a test in simulated time, in a directory with the file f.py.
func inBubble(t *testing.T, test func(c *caller)) {
	cmdtest.EnterDir(t, "f.py")

	synctest.Test(t, func(t *testing.T) {
		c := &caller{T: t, console: cmdtest.NewConsole(""), status: make(chan int, 1)}
		c.backend = apitest.NewDurable(t, c.function)
		c.handler = server.NewHandler(cachingAgent{c.backend}, server.Options{})
		test(c)
	})
}

// function stands for the interpreter. It returns its argument, unless that is one of a few words.
func (c *caller) function(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	task := *a.Task
	c.lastTask.Store(&task)

	switch string(task.Args[0]) {
	case `"hang"`:
		c.hanging.Add(1)
		defer c.hanging.Add(-1)
		<-ctx.Done()
		return tasks.Outcome{Code: tasks.Cancelled}
	case `"fail"`:
		io.WriteString(a.Stderr, "traceback\n")
		return tasks.Outcome{Code: tasks.Failed, Text: "ValueError"}
	case `"raise on w1"`:
		time.Sleep(time.Second)
		if a.Node == "w1" {
			return tasks.Outcome{Code: tasks.Failed, Value: []byte(`["raised"]`), Encoding: tasks.JSON, Cause: &tasks.Cause{Code: opaque.CauseRaised}}
		}
	case `"warn"`:
		return tasks.Outcome{Value: task.Args[0], Encoding: tasks.JSON, Text: "stale", Cause: &tasks.Cause{SetupWarning: "stale"}}
	case `"damaged"`:
		hash, size, _ := c.backend.PutBlob(ctx, strings.NewReader(largeValue[1:]))
		return tasks.Outcome{Encoding: tasks.JSON, Outputs: []tasks.OutputFile{{Name: outputs.ValueName(task.Kind), Content: tasks.Content{Blob: hash, Size: size}}}}
	}
	return tasks.Outcome{Value: task.Args[0], Encoding: tasks.JSON}
}

var largeValue = `"` + strings.Repeat("x", tasks.MaxValueBytes) + `"`

// launch starts the command.
func (c *caller) launch(args ...string) {
	stdin, toStdin := io.Pipe()
	fromStdout, stdout := io.Pipe()
	c.stdin = toStdin
	c.stdout = json.NewDecoder(fromStdout)
	if c.client == nil {
		c.client = client.ForHandler(c.handler)
	}

	e := &c.console.Env
	e.Stdin = stdin
	e.Stdout = stdout
	e.FindAgent = func(string) (*client.Client, error) { return c.client, nil }

	var running sync.WaitGroup
	running.Go(func() {
		status, _ := run(e, append([]string{"-py", "f.py:f"}, args...))
		stdout.Close()
		c.status <- status
	})

	c.Cleanup(func() {
		toStdin.Close()
		fromStdout.Close()
		running.Wait()
		c.client.Close()
	})
}

// start is launch, and reads the first line.
func (c *caller) start(args ...string) {
	c.Helper()
	c.launch(args...)

	first := c.read()
	if first.Ready == nil {
		c.Fatalf("the first line is %+v, want ready", first)
	}
	c.ready = first.Ready
}

func (c *caller) write(format string, a ...any) { fmt.Fprintf(c.stdin, format+"\n", a...) }

// hang makes n calls that do not end by themselves, and lets them start.
func (c *caller) hang(n int) {
	for id := range n {
		c.write(`{"id":%d,"args":["hang"]}`, id)
	}
	time.Sleep(time.Second)
}

// read returns the next line that is not a notice.
func (c *caller) read() reply {
	c.Helper()
	for {
		var r reply
		if err := c.stdout.Decode(&r); err != nil {
			c.Fatalf("read a line: %v", err)
		}
		if r.Notice == "" {
			return r
		}
	}
}

func (c *caller) wantResult(want string) {
	c.Helper()
	if r := c.read(); string(r.Result) != want || r.Worker == "" {
		c.Fatalf("the answer of %q is %.80s with the error %v, want %.80s", r.Worker, r.Result, r.Error, want)
	}
}

func (c *caller) wantError(reason, text string) reply {
	c.Helper()
	r := c.read()
	if r.Error == nil || r.Error.Reason != reason || !strings.Contains(r.Error.Message, text) {
		c.Fatalf("the error is %#v, want the reason %s and the text %q", r.Error, reason, text)
	}
	return r
}

// wantErrors reads the answers of n different calls.
func (c *caller) wantErrors(n int, reason string) {
	c.Helper()
	ids := map[uint64]bool{}
	for range n {
		ids[*c.wantError(reason, "").ID] = true
	}
	if len(ids) != n {
		c.Errorf("%d answers have %d ids", n, len(ids))
	}
}

// wantExit checks that the command ends without another line, and leaves no task running.
func (c *caller) wantExit(want int) {
	c.Helper()
	var r reply
	if err := c.stdout.Decode(&r); err != io.EOF {
		c.Fatalf("a further line is %+v, %v", r, err)
	}
	if status := <-c.status; status != want || c.console.Err.String() != "" {
		c.Errorf("the status is %d with the messages %q, want %d and none", status, c.console.Err.String(), want)
	}

	time.Sleep(time.Minute)
	c.wantHanging(0)
}

func (c *caller) wantHanging(want int32) {
	c.Helper()
	if n := c.hanging.Load(); n != want {
		c.Errorf("%d calls are running, want %d", n, want)
	}
}

// job returns the only job of the agent.
func (c *caller) job() api.RunSummary {
	c.Helper()
	other := client.ForHandler(c.handler)
	defer other.Close()

	runs, err := other.Runs(c.Context(), 10)
	if err != nil || len(runs) != 1 {
		c.Fatalf("the jobs are %+v, %v; want one", runs, err)
	}
	return runs[0]
}

// cachingAgent is a backend with a cache for large inputs.
type cachingAgent struct{ *apitest.Backend }

func (a cachingAgent) Layers() *blob.Store { return a.Store }
