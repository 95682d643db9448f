//go:build integration

package scenarios

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/execution"
)

// slowLines is a standard input with a line each minute.
type slowLines struct{ left int }

func (s *slowLines) Read(p []byte) (int, error) {
	if s.left == 0 {
		return 0, io.EOF
	}

	time.Sleep(time.Minute)
	s.left--
	return copy(p, "line\n"), nil
}

// brokenOutput is a standard output that accepts nothing.
type brokenOutput struct{}

func (brokenOutput) Write([]byte) (int, error) { return 0, errors.New("broken") }

// slowMapConsole returns a console with ten slow lines of input. Its cancellations reach the agent after a delay.
func slowMapConsole(c *agenttest.Cluster, delay time.Duration) *cmdtest.Console {
	api := c.Agent(submitter).APIHandler()
	delayed := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/cancel") {
			time.Sleep(delay)
		}
		api.ServeHTTP(w, r)
	})

	con := cmdtest.NewConsole("")
	con.Env.Stdin = &slowLines{left: 10}
	con.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(delayed), nil }
	return con
}

// wantInterrupted checks that the last job does not count as a success.
func wantInterrupted(t *testing.T, c *agenttest.Cluster) {
	t.Helper()
	time.Sleep(2 * time.Minute) // the reader of standard input ends

	if _, stderr := failingPipe(t, c, "wait last", strings.NewReader("")); !strings.Contains(stderr, "was interrupted") {
		t.Errorf("wait says %q, want that the job was interrupted", stderr)
	}
}

func echoLine(_ context.Context, a *execution.Attempt, _ io.Reader) {
	io.WriteString(a.Stdout, "line\n")
}

func TestMapThatIsInterruptedBetweenTwoInputsIsNotDone(t *testing.T) {
	for _, line := range []string{"map echo", "map -pipe -N 1 cat"} {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newFilterPool(t, echoLine)
				con := slowMapConsole(c, 2*time.Second)
				time.AfterFunc(3*time.Minute-time.Second, func() { con.SignalQueue <- os.Interrupt })

				if status := command.Run(&con.Env, strings.Fields(line)); status != cmdutil.ExitCancelled {
					t.Errorf("scagent %s = %d: %s", line, status, &con.Err)
				}
				wantInterrupted(t, c)
			})
		})
	}
}

func TestMapWhosePipeEndsJustBeforeTheSignalIsNotDone(t *testing.T) {
	for _, line := range []string{"map echo", "map -pipe -N 1 cat"} {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newFilterPool(t, echoLine)
				con := slowMapConsole(c, 0)

				pipe, writer := io.Pipe()
				con.Env.Stdin = pipe
				go func() {
					io.WriteString(writer, "first\nsecond\n")
					time.Sleep(time.Minute)
					writer.Close()
					time.Sleep(50 * time.Millisecond)
					con.SignalQueue <- os.Interrupt
				}()

				if status := command.Run(&con.Env, strings.Fields(line)); status != cmdutil.ExitCancelled {
					t.Errorf("scagent %s = %d: %s", line, status, &con.Err)
				}
				wantInterrupted(t, c)
			})
		})
	}
}

func TestRetryFailsWhileEarlierRoundRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, func(context.Context, *execution.Attempt, io.Reader) { time.Sleep(20 * time.Second) })
		con := slowMapConsole(c, 0)
		time.AfterFunc(70*time.Second, func() { con.SignalQueue <- os.Interrupt })
		command.Run(&con.Env, strings.Fields("map -j 1 echo ::: 1 2 3 4 5"))

		con = slowMapConsole(c, 0)
		if status := command.Run(&con.Env, strings.Fields("retry last")); status != 0 {
			t.Fatalf("retry = %d: %s", status, &con.Err)
		}

		if _, stderr := failingPipe(t, c, "retry -wait last", strings.NewReader("")); !strings.Contains(stderr, "scagent attach") {
			t.Errorf("retry -wait says %q, want how to follow the job", stderr)
		}
		if status := command.Run(&con.Env, strings.Fields("attach last")); status != 0 {
			t.Errorf("attach = %d: %s", status, &con.Err)
		}
	})
}

func TestRetrySaysThatItsStatusLeavesOutOpenTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, func(ctx context.Context, _ *execution.Attempt, _ io.Reader) {
			select {
			case <-time.After(time.Minute):
			case <-ctx.Done():
			}
		})
		pipeThrough(t, c, "map -detach -j 1 -timeout 30s echo ::: 1 2 3 4 5", "")
		time.Sleep(45 * time.Second)

		con := slowMapConsole(c, 0)
		status := command.Run(&con.Env, strings.Fields("retry -q -wait -timeout 1h last"))
		if status != 0 || !strings.Contains(con.Err.String(), "scagent attach") {
			t.Errorf("retry -wait = %d, want 0 and how to follow the other tasks: %s", status, &con.Err)
		}
	})
}

func TestRetryFailsForJobWithUnreadInputs(t *testing.T) {
	for name, taskTime := range map[string]time.Duration{"nothing to retry": 0, "a cancelled task": 20 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newFilterPool(t, func(ctx context.Context, _ *execution.Attempt, _ io.Reader) {
					select {
					case <-time.After(taskTime):
					case <-ctx.Done():
					}
				})
				con := slowMapConsole(c, 0)
				time.AfterFunc(2*time.Minute+10*time.Second, func() { con.SignalQueue <- os.Interrupt })
				command.Run(&con.Env, []string{"map", "echo"})

				con = slowMapConsole(c, 0)
				status := command.Run(&con.Env, strings.Fields("retry -wait last"))
				if status != cmdutil.ExitOwn || !strings.Contains(con.Err.String(), "run scagent map on the remaining inputs") {
					t.Errorf("retry -wait = %d, want %d with advice: %s", status, cmdutil.ExitOwn, &con.Err)
				}
				if hasRepeated := !strings.Contains(con.Err.String(), "nothing to retry"); hasRepeated != (taskTime > 0) {
					t.Errorf("retry -wait says %q", &con.Err)
				}
				wantInterrupted(t, c)
			})
		})
	}
}

func TestHaltedPipeIsNotDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, echoLine)
		con := slowMapConsole(c, 0)

		command.Run(&con.Env, strings.Fields("map -pipe -N 1 -halt soon,done=1 cat"))
		wantInterrupted(t, c)
	})
}

func TestMapThatCannotPrintIsNotDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, echoLine)
		con := slowMapConsole(c, 2*time.Second)
		con.Env.Stdout = brokenOutput{}
		con.Env.Stdin = io.MultiReader(strings.NewReader("first\n"), &lateLine{}, con.Env.Stdin)

		if status := command.Run(&con.Env, []string{"map", "echo"}); status == 0 {
			t.Errorf("map = 0: %s", &con.Err)
		}
		wantInterrupted(t, c)
	})
}

// lateLine is a standard input with one line after a second.
type lateLine struct{}

func (*lateLine) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return copy(p, "late\n"), io.EOF
}

func TestPipeThatCannotWriteFilesIsNotDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := filepath.Join(t.TempDir(), "results")
		c, _ := newFilterPool(t, func(ctx context.Context, _ *execution.Attempt, _ io.Reader) {
			os.WriteFile(filepath.Join(ctx.Value(workDirKey{}).(string), "part"), nil, 0o644)

			// A file takes the place of the directory.
			os.Remove(results)
			os.WriteFile(results, nil, 0o644)
		})
		con := slowMapConsole(c, 0)

		if status := command.Run(&con.Env, strings.Fields("map -pipe -k -N 1 -out part -out-dir "+results+" cat")); status == 0 {
			t.Errorf("map = 0: %s", &con.Err)
		}
		wantInterrupted(t, c)
	})
}
