//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// filterHost is a host in memory whose programs are calls of filter.
type filterHost struct {
	*memnet.Host
	filter func(context.Context, *execution.Attempt, io.Reader)
}

// workDirKey names the work directory in the context of a filter.
type workDirKey struct{}

func (h filterHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	h.filter(context.WithValue(ctx, workDirKey{}, spec.Dir), a, spec.Stdin)
	if ctx.Err() != nil {
		return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
	}
	return tasks.Outcome{}
}

// newFilterPool starts the submitter n1, and the workers n2 and n3. dir has their state directories.
func newFilterPool(t *testing.T, filter func(context.Context, *execution.Attempt, io.Reader)) (c *agenttest.Cluster, dir string) {
	dir = t.TempDir()
	c = agenttest.New(t, 3, withSecret(t), func(i int, cfg *agent.Config) {
		cfg.StateDir = filepath.Join(dir, fmt.Sprint(i))
		cfg.Network = filterHost{cfg.Network.(*memnet.Host), filter}
		cfg.Slots = 2
		if i == submitter {
			cfg.Roles = []membership.Role{membership.RoleMaster}
		}
	})
	c.WaitMembers(t)
	return c, dir
}

// pipeThrough runs a command line that must succeed, and returns its output.
func pipeThrough(t *testing.T, c *agenttest.Cluster, line, stdin string) string {
	t.Helper()
	con := cmdtest.NewConsole(stdin)
	con.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(c.Agent(submitter).APIHandler()), nil }

	if status := command.Run(&con.Env, strings.Fields(line)); status != 0 {
		t.Fatalf("scagent %s = %d: %s", line, status, &con.Err)
	}
	return con.Out.String()
}

// distinctLines returns n lines of 1 KiB.
func distinctLines(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%1023d\n", i)
	}
	return b.String()
}

func TestPipePrintsEachLineOnceAfterLostWorker(t *testing.T) {
	for name, fault := range map[string]func(c *agenttest.Cluster, node int){
		"killed": (*agenttest.Cluster).Kill,
		"cut off and back": func(c *agenttest.Cluster, node int) {
			c.Cut(node, submitter)
			c.Cut(2, 3)
			time.Sleep(20 * time.Second)
			c.Heal(node, submitter)
			c.Heal(2, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var repeated atomic.Bool
				c, _ := newFilterPool(t, func(ctx context.Context, a *execution.Attempt, in io.Reader) {
					repeated.CompareAndSwap(false, a.N > 1)
					io.CopyN(a.Stdout, in, 1_200_000) // more than the master stores
					select {
					case <-time.After(time.Minute):
						io.Copy(a.Stdout, in)
					case <-ctx.Done():
					}
				})
				time.AfterFunc(5*time.Second, func() { fault(c, 2) })

				stream := distinctLines(4000) + "no end"
				if got := pipeThrough(t, c, "map -pipe -k -block 2M cat", stream); got != stream {
					t.Errorf("the output of %d bytes differs from the input of %d", len(got), len(stream))
				}
				if !repeated.Load() {
					t.Error("no block got a second attempt")
				}
			})
		})
	}
}

func TestPipeWaitsForSlowBlockAndStoresNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		c, dir := newFilterPool(t, func(_ context.Context, a *execution.Attempt, _ io.Reader) {
			started.Add(1)
			if a.Index > 0 {
				return
			}

			time.Sleep(11 * time.Minute) // longer than the agent keeps an upload without a task
			if n := started.Load(); n != 32 {
				t.Errorf("%d blocks have started before the end of the first, want 32", n)
			}
		})
		pipeThrough(t, c, "map -pipe -k -name stream true", distinctLines(35<<10))

		time.Sleep(time.Second) // files are removed in the background
		if left, _ := filepath.Glob(filepath.Join(dir, "*", "blobs", "*")); len(left) > 0 {
			t.Errorf("the agents still have %q", left)
		}

		c.Kill(submitter)
		c.Restart(t, submitter)
		if list := pipeThrough(t, c, "tasks -json", ""); strings.Contains(list, "stream") {
			t.Errorf("the journal has the run: %.200s", list)
		}
	})
}
