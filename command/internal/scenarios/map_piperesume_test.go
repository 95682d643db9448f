//go:build integration

package scenarios

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/execution"
)

const sixLines = "1\n2\n3\n4\n5\n6\n"

func copyBlock(_ context.Context, a *execution.Attempt, in io.Reader) { io.Copy(a.Stdout, in) }

// failingPipe runs a command line that must fail.
func failingPipe(t *testing.T, c *agenttest.Cluster, line string, stdin io.Reader) (stdout, stderr string) {
	t.Helper()
	con := cmdtest.NewConsole("")
	con.Env.Stdin = stdin
	con.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(c.Agent(submitter).APIHandler()), nil }

	if command.Run(&con.Env, strings.Fields(line)) == 0 {
		t.Errorf("scagent %s = 0, want a failure", line)
	}
	return con.Out.String(), con.Err.String()
}

func TestPipeResumeContinuesOutputOfCancelledRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var resumed atomic.Bool
		c, dir := newFilterPool(t, func(ctx context.Context, a *execution.Attempt, in io.Reader) {
			copyBlock(ctx, a, in)
			if a.Index == 2 && !resumed.Load() {
				select {
				case <-ctx.Done():
				case <-time.After(2 * time.Minute):
				}
			}
		})
		time.AfterFunc(time.Minute, func() { pipeThrough(t, c, "cancel -all", "") })

		line := "map -pipe -k -N 1 -resume -joblog " + filepath.Join(dir, "log") + " cat"
		first, _ := failingPipe(t, c, line, strings.NewReader(sixLines))
		resumed.Store(true)

		if rest := pipeThrough(t, c, line, sixLines); first != "1\n2\n" || first+rest != sixLines {
			t.Errorf("the runs print %q and %q, want two lines and the other four", first, rest)
		}
	})
}

func TestPipeResumeRejectsOtherBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, dir := newFilterPool(t, copyBlock)
		line := "map -pipe -resume -joblog " + filepath.Join(dir, "log")
		pipeThrough(t, c, line+" -N 2 cat {#}", sixLines)

		for _, flags := range []string{" -N 3", " -N 1", " -block 1K", " -N 2 -header"} {
			out, message := failingPipe(t, c, line+flags+" cat {#}", strings.NewReader(sixLines))
			if out != "" || !strings.Contains(message, "lines 1-2 as block 1") {
				t.Errorf("with%s, map prints %q and %q, want only a refusal", flags, out, message)
			}
		}
	})
}

func TestPipeOutlastsLastWorkerWithWaitWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, copyBlock)
		r, w := io.Pipe()
		go func() {
			defer w.Close()
			io.WriteString(w, "a\n")
			time.Sleep(time.Second)
			c.Agent(2).Close()
			c.Agent(3).Close()
			time.Sleep(time.Minute)
			io.WriteString(w, "b\n")
		}()

		start := time.Now()
		_, message := failingPipe(t, c, "map -pipe -N 1 -wait-workers 2m cat", r)
		if took := time.Since(start); took < 3*time.Minute || !strings.Contains(message, "-wait-workers") {
			t.Errorf("map fails after %v with %q, want 3m and the name of the option", took, message)
		}
	})
}
