//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// attemptScript prints "one", and in later attempts "two" as well. "differs" begins with the number of the attempt. The
// first attempt of "fails" fails with a traceback, and that of other commands is stopped by its worker.
func attemptScript(_ context.Context, a *execution.Attempt) tasks.Outcome {
	name := a.Task.Argv[0]
	if name == "differs" {
		fmt.Fprintln(a.Stdout, a.N)
	}
	io.WriteString(a.Stdout, "one\n")
	time.Sleep(time.Second)

	switch {
	case a.N > 1:
		io.WriteString(a.Stdout, "two\n")
		return tasks.Outcome{}
	case name == "fails":
		io.WriteString(a.Stderr, "traceback\n")
		return tasks.Outcome{Code: tasks.Exit, Exit: 3}
	}
	return tasks.Outcome{Code: tasks.Cancelled, Fault: tasks.FaultStopped}
}

func withAttemptScript(t *testing.T, test func(u *retryUser)) {
	synctest.Test(t, func(t *testing.T) {
		test(&retryUser{t: t, backend: apitest.NewDurable(t, attemptScript)})
	})
}

func TestOutputThroughAttempts(t *testing.T) {
	for _, c := range []struct{ line, stdout, warning string }{
		{"submit same", "one\ntwo", ""},
		{"submit -retry 1 same", "one\ntwo", ""},
		{"submit differs", "1\none\n2\none\ntwo", "warning: ignore the task's earlier output on stdout, because its new output is different\nscagent: hint: to print only the final attempt, add -group"},
		{"submit -retry 1 fails", "one\none\ntwo", "ignore its earlier output\n"},
		{"submit -group differs", "2\none\ntwo", ""},
		{"submit -group -retry 1 fails", "one\ntwo", ""},
		{"map -lb same ::: a", "one\ntwo", ""},
		{"map -lb differs ::: a", "1\none\n2\none\ntwo", "(attempt 2)\nscagent: warning: input 1: ignore the task's earlier output on stdout, because its new output is different\nscagent: hint: to print only the final attempt, drop -lb"},
	} {
		t.Run(c.line, func(t *testing.T) {
			withAttemptScript(t, func(u *retryUser) {
				stdout := u.run(0, "%s", c.line)
				warns := strings.Contains(u.stderr, "ignore")
				if stdout != c.stdout || warns != (c.warning != "") || !strings.Contains(u.stderr, c.warning) {
					u.t.Errorf("it prints %q and %q; want %q, and the warning %q", stdout, u.stderr, c.stdout, c.warning)
				}
			})
		})
	}
}

func TestLogsPrintsEarlierAttempt(t *testing.T) {
	withAttemptScript(t, func(u *retryUser) {
		id := u.run(0, "submit -detach -retry 1 fails")
		u.run(0, "wait %s", id)

		advice := "scagent logs -attempt 1 " + id[len(id)-8:]
		if stdout := u.run(0, "logs %s", id); stdout != "one\ntwo" || !strings.Contains(u.stderr, advice) {
			u.t.Errorf("logs prints %q and %q; want the second attempt, and %q", stdout, u.stderr, advice)
		}
		if stdout := u.run(0, "status %s", id); !strings.HasSuffix(stdout, advice) {
			u.t.Errorf("status prints %q, want %q at its end", stdout, advice)
		}

		if stdout := u.run(0, "logs -attempt 1 %s", id); stdout != "one" || u.stderr != "traceback\n" {
			u.t.Errorf("logs -attempt 1 prints %q and %q", stdout, u.stderr)
		}
		if stdout := u.run(0, "logs -attempt 2 %s", id); stdout != "one\ntwo" || u.stderr != "" {
			u.t.Errorf("logs -attempt 2 prints %q and %q", stdout, u.stderr)
		}
		if u.run(1, "logs -attempt 3 %s", id); !strings.Contains(u.stderr, "has no attempt 3") {
			u.t.Errorf("logs -attempt 3 says %q", u.stderr)
		}

		u.run(2, "logs -attempt 0 %s", id)
		u.run(2, "logs -f -attempt 1 %s", id)
		u.run(125, "submit -group -json-stream x")
	})
}

func TestLogsPrintsEarlierAttemptOfEachTask(t *testing.T) {
	withAttemptScript(t, func(u *retryUser) {
		id := u.run(0, "map -detach -retry 1 fails ::: a b")
		u.run(0, "wait %s", id)

		if stdout := u.run(0, "logs -attempt 1 %s", id); stdout != "a: one\nb: one" || u.stderr != "a: traceback\nb: traceback\n" {
			u.t.Errorf("logs -attempt 1 prints %q and %q", stdout, u.stderr)
		}
	})
}

func TestLogsPrintsAttemptOfNewestRetry(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.run(0, "submit -detach -on w1 -retry 1 fail old")
		u.run(3, "wait %s", id)
		u.run(3, "retry -wait %s -- fail new", id)

		if stdout := u.run(0, "logs -attempt 1 %s", id); stdout != "w1 new" {
			u.t.Errorf("logs -attempt 1 prints %q, want the output of the retry", stdout)
		}
	})
}

func TestLogsPrintsAttemptOfLastRunOfSchedule(t *testing.T) {
	withAttemptScript(t, func(u *retryUser) {
		id := u.run(0, "submit -every 1h -retry 1 fails")
		time.Sleep(61 * time.Minute)

		if stdout := u.run(0, "logs -q -attempt 1 %s", id); stdout != "one" || u.stderr != "traceback\n" {
			u.t.Errorf("logs -attempt 1 prints %q and %q", stdout, u.stderr)
		}
	})
}
