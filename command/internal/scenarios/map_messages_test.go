//go:build integration

package scenarios

import (
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestLongSetupIsReportedOnceWithoutTerminal(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"map -on w1 -setup 3m run ::: a":    1,
		"submit -on w1 -setup 3m run":       1,
		"map -on w1 -setup 5s run ::: a":    0,
		"map -q -on w1 -setup 3m run ::: a": 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			u := &retryUser{t: t}
			u.backend = apitest.NewDurable(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
				takes, _ := time.ParseDuration(a.Task.Setup.Line)
				a.Preparing("sets up")
				time.Sleep(takes)
				a.Preparing("")
				return tasks.Outcome{}
			})

			u.run(0, "%s", line)
			if got := strings.Count(u.stderr, "scagent: waiting: w1 sets up, "); got != want {
				t.Errorf("%s says %q, want %d lines about the setup", line, u.stderr, want)
			}
		})
	}
}

// stopMap starts a map of six tasks that hang, and calls stop when the agent has them all. It returns the short ID of the run, and
// the messages.
func stopMap(t *testing.T, stop func(l *fetchLab, c *cmdtest.Console, id string)) (id, said string) {
	l := durableLab(t)
	c, _, status := l.startMap(strings.Fields("good ::: hang hang hang hang hang hang")...)
	waitFor(t, func() bool { return len(l.Tasks(tasks.ID{}, nil, 10)) == 6 })

	id = l.Runs(1)[0].Run.Short()
	stop(l, c, id)
	if got := <-status; got != cmdutil.ExitCancelled {
		t.Errorf("map = %d, want %d", got, cmdutil.ExitCancelled)
	}
	return id, c.Err.String()
}

func TestInterruptedMapSaysThatRetryRunsAllInputs(t *testing.T) {
	id, said := stopMap(t, func(_ *fetchLab, c *cmdtest.Console, _ string) { c.SignalQueue <- os.Interrupt })
	if want := " never started\nscagent: hint: run the unfinished tasks with: scagent retry " + id + "\n"; !strings.Contains(said, want) {
		t.Errorf("map says %q, want %q", said, want)
	}
}

func TestMapSaysThatAnotherClientHasCancelledIt(t *testing.T) {
	id, said := stopMap(t, func(l *fetchLab, _ *cmdtest.Console, id string) { l.call(0, "", "cancel", id) })
	if !strings.Contains(said, "scagent: cancelled") || !strings.Contains(said, "run the unfinished tasks with: scagent retry "+id+"\n") {
		t.Errorf("map says %q, want the cancellation and the command that continues", said)
	}
}
