//go:build integration

package scenarios

import (
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/test/harness/apitest"
)

// jobAgent is an agent with a journal, whose workers run HostScript.
type jobAgent struct {
	t    *testing.T
	addr string
}

func newJobAgent(t *testing.T) jobAgent {
	return jobAgent{t, cmdtest.Serve(t, server.NewHandler(apitest.NewDurable(t, cmdtest.HostScript), server.Options{}))}
}

// run runs a command line, checks its status and a part of its output, and returns standard output.
func (a jobAgent) run(line string, status int, part string) string {
	a.t.Helper()
	c, args := cmdtest.NewConsole(""), strings.Split(line, " ")
	got := command.Run(&c.Env, append([]string{args[0], "-addr", a.addr}, args[1:]...))
	if all := c.Out.String() + c.Err.String(); got != status || !strings.Contains(all, part) {
		a.t.Errorf("scagent %s = %d, %q; want %d, %q", line, got, all, status, part)
	}
	return strings.TrimSpace(c.Out.String())
}

func TestJobStartsAfterAnotherOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	good, bad := a.run("submit -detach x", 0, ""), a.run("submit -detach fail", 0, "")
	a.run("wait "+good+" "+bad, 1, "")
	a.run("submit -on w1 -after "+good[20:]+" -after-any "+bad+" x", 0, "w1\n")
	a.run("map -on w2 -after "+good+" x ::: 1 2", 0, "w2\nw2\n")
	why := "not started: it depends on " + bad[18:]
	a.run("submit -after "+good+","+bad+" x", cmdutil.ExitCancelled, why)
	a.run("submit -after "+bad+" x", cmdutil.ExitCancelled, "see why with: scagent status "+bad[18:])
	a.run("map -after "+bad+" x ::: 1 2", cmdutil.ExitCancelled, why)
	a.run("wait "+a.run("map -detach -after "+bad+" x ::: 1 2", 0, ""), cmdutil.ExitCancelled, why)
}

func TestWaitingJobNamesTheJobBeforeIt(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)

	for line, label := range map[string]string{
		"submit -at +1h -name build x": "build",
		"submit -at +1h make all":      "make all",
		"map -at +1h gzip {} ::: 1 2":  "gzip {}",
	} {
		first := a.run(line, 0, "")
		second := a.run("submit -detach -after "+first+" x", 0, "")

		waitFor(t, func() bool { return strings.Contains(a.run("status "+second, 0, ""), "hasn't ended yet") })
		a.run("status "+second, 0, "job "+first[18:]+" ("+label+") hasn't ended yet")
	}
}

func TestDetachedJobWithoutWorkerSaysThatItIsAccepted(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	a.run(`submit -detach -one -where name=="w9" x`, 0, "\nscagent: hint: the job stays queued until a worker matches, or cancel it with: scagent cancel ")
}

func TestJobWithTimeIsDetachedListedAndCancelled(t *testing.T) {
	a := newJobAgent(t)
	t.Setenv("TZ", "Asia/Tokyo")
	for line, want := range map[string]string{
		"submit -at 2200-01-01T06:00 x":              "it starts at 2200-01-01 06:00:00 JST",
		"map -at 2200-01-01T06:00 -every 1h x ::: 1": "every 1h: next at 2200-01-01 06:00:00 JST",
	} {
		id := a.run(line, 0, "")
		waitFor(t, func() bool { return strings.Contains(a.run("status "+id, 0, ""), want) })
		a.run("tasks", 0, want)
		a.run("cancel "+id, 0, "cancelled 1 task")
		a.run("wait "+id, cmdutil.ExitCancelled, "cancelled")
	}
}

func TestInvalidStartFlagError(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	for line, want := range map[string]string{
		"submit -at 2020-01-01T06:00 x":  "is in the past",
		"submit -every often x":          "expected a duration such as 15m",
		"submit -after 1 x":              "use an ID that scagent tasks lists",
		"submit -at= x":                  "-at is empty",
		"submit -key= x":                 "-key is empty",
		"map -key k -joblog l -resume x": "-key can't be used with -resume",
		"map -at +1h -lb x ::: 1":        "-at can't be used with -lb",
		"map -on {} -on w1 x ::: w2":     "can't combine a placeholder with other names",
		"map -detach -on {} x ::: w9":    `no worker is named "w9"`,

		"map -wait-workers 0 -on {} x ::: w9": `no worker is named "w9"`,
	} {
		a.run(line, cmdutil.ExitOwn, want)
	}
}

func TestRunGoesHostByHost(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	a.run("submit -on w2,w1 -pause 1ms x", 0, "w2: w2\nw1: w1\n")
	a.run("submit -all -j 50% -halt now,fail=1 w1", 1, "w2: cancelled: halted after 1 of 1 tasks failed")
	a.run("submit -all -j 1 -halt now,success=1 w1", 0, "w2: w2\n")
	a.run("wait "+a.run("map -detach -j 1 -halt soon,fail=1 fail ::: 1 2", 0, ""), 1, "halted after 1 of 1 tasks failed")
	for range 10 {
		if out := a.run("map -j 1 -halt soon,fail=1 -on {} fail ::: w2 w1 w1", 1, "halted after 1 of 1 tasks failed"); out != "w2" {
			t.Fatalf("map has run on %q, want nothing after the failure on w2", out)
		}
	}
	a.run("map -k -on {} x ::: w2 w2 w1", 0, "w2\nw2\nw1\n")
	a.run("map -on {} x ::: ", 1, "the input is empty, so -on has no worker")
}

func TestGraceReachesTask(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	a.run("submit -grace 30s grace", 0, "30s")
	a.run("map -grace 1m grace ::: 1", 0, "1m0s")
}

func TestKeyReturnsEarlierJob(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	id := a.run("submit -detach -key k -on w2 x", 0, "")
	said := "scagent: note: nothing was submitted, because job " + id[18:] + " has the same -key\n"
	a.run("submit -key k fail", 0, "w2\n"+said)
	a.run("submit -detach -key k fail", 0, id+"\n"+said)
	a.run("map -detach -key k fail ::: 1", 0, id+"\n"+said)
}

func TestSignalDoesNotCancelEarlierJobWithKey(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	id := a.run("submit -detach -key k hang", 0, "")
	c := cmdtest.NewConsole("")
	go func() {
		waitFor(t, func() bool { return strings.Contains(c.Err.String(), "the same -key") })
		c.SignalQueue <- os.Interrupt
	}()
	if status := command.Run(&c.Env, []string{"submit", "-addr", a.addr, "-key", "k", "hang"}); status != cmdutil.ExitCancelled {
		t.Errorf("status %d, want %d", status, cmdutil.ExitCancelled)
	}
	a.run("cancel "+id, 0, "cancelled 1 task")
}
