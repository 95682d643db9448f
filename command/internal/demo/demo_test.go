package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/test/harness/suite"
)

// RunLine is command.Run. TestMain sets it, because only an external test can import that package.
var RunLine Runner

// runWith runs the whole demo, and returns its exit status and both of its output streams together.
func runWith(t *testing.T, c *cmdtest.Console, runLine Runner) (int, string) {
	t.Helper()
	c.Stderr = &c.Out
	status, err := runDemo(&c.Env, &options{logLevel: "ERR"}, runLine)
	if err != nil {
		t.Fatal(err)
	}
	return status, c.Out.String()
}

func TestTourIsShortAndCoversItsTopics(t *testing.T) {
	suite.Long(t)
	status, out := runWith(t, cmdtest.NewConsole(""), RunLine)
	if status != 0 {
		t.Fatalf("exit status %d:\n%s", status, out)
	}

	lines := strings.Split(strings.TrimSuffix(out, "\n"), "\n")
	if len(lines) > 65 {
		t.Errorf("the demo printed %d lines, want at most 65", len(lines))
	}
	for _, line := range lines {
		if len(line) >= 100 || strings.HasPrefix(line, "scagent:") || strings.Contains(line, "\x1b") {
			t.Errorf("line %q is too long, is a message or contains an escape sequence", line)
		}
	}

	rest := out
	for _, topic := range []string{
		"$ scagent members", "$ scagent submit -shell", "$ scagent submit -all", "$ scagent submit -where",
		"$ scagent map", "$ scagent submit -project", "banana",
		"kills the agent on w1", "task 6 done", "all 6 tasks finished",
		"scagent agent", "scagent demo -keep", "docs/getting-started.md",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, topic); !found {
			t.Fatalf("%q is missing or out of order:\n%s", topic, out)
		}
	}
	if last := lines[len(lines)-1]; last != "All 25 checks passed." && last != "The other 24 checks passed." {
		t.Errorf("the last line is %q", last)
	}
}

func TestFailedHiddenCheckIsReported(t *testing.T) {
	suite.Long(t)
	status, out := runWith(t, cmdtest.NewConsole(""), func(e *cmdutil.Env, args []string) int {
		if !slices.Contains(args, `"many hands make light work"`) {
			return RunLine(e, args)
		}
		fmt.Fprintln(e.Stdout, "4\n2")
		fmt.Fprintln(e.Stderr, "lost count")
		return 3
	})

	want := `
Check failed: call a Go function on one worker
  command:  scagent submit -func demo.words '"many hands make light work"'
  expected: exit status 0 and output whose sorted lines match ` + "`5`" + `
  status:   3
  stdout:   4
            2
  stderr:   lost count
`
	if status != 1 || !strings.Contains(out, want) || !regexp.MustCompile(`\n1 of \d+ checks failed\.\n$`).MatchString(out) {
		t.Errorf("exit status %d and this output:\n%s\nwant 1, one failed check and:%s", status, out, want)
	}
}

func TestInterruptedDemoReportsNoFailures(t *testing.T) {
	suite.Long(t)
	c := cmdtest.NewConsole("")
	status, out := runWith(t, c, func(e *cmdutil.Env, _ []string) int {
		signals, stop := e.Signals(false)
		defer stop()
		c.SignalQueue <- os.Interrupt
		<-signals
		return cmdutil.ExitCancelled
	})
	if status != 1 || strings.Contains(out, "failed") || !strings.Contains(out, "The demo stopped early") {
		t.Errorf("exit status %d and this output:\n%s", status, out)
	}
}

func TestCommandMustMatchStatusAndOutput(t *testing.T) {
	c := cmdtest.NewConsole("")
	d := &demo{env: &c.Env, runLine: func(e *cmdutil.Env, _ []string) int {
		fmt.Fprint(e.Stdout, "b\r\na\r\n")
		fmt.Fprintln(e.Stderr, "scagent: note: any wording")
		return 7
	}}

	for _, tc := range []struct {
		status int
		want   string
		passes bool
	}{{7, `a\nb`, true}, {0, `a\nb`, false}, {7, `a`, false}, {7, ``, false}} {
		_, err := d.execute(t.Context(), &pool{}, command{line: "scagent members", status: tc.status, want: tc.want}, hidden)
		if m := (*mismatch)(nil); errors.As(err, &m) == tc.passes {
			t.Errorf("%+v: got error %v", tc, err)
		}
	}
	if out := c.Out.String() + c.Err.String(); out != "" {
		t.Errorf("hidden commands printed %q", out)
	}
}

func TestMissingGitIsMentioned(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	d := &demo{results: results{passed: 24}}
	d.checkGit(t.Context())

	want := "\nSkipped the check \"run a command in a git repository\" because git isn't installed.\nThe other 24 checks passed.\n"
	if got := d.results.report(); got != want || !d.results.ok() {
		t.Errorf("report = %q, ok = %v; want %q and true", got, d.results.ok(), want)
	}
}

func TestHeadingsAreBoldOnTerminal(t *testing.T) {
	c := cmdtest.NewConsole("")
	c.Terminal = true
	(&demo{env: &c.Env}).heading(context.Background(), "Title")
	if got, want := c.Out.String(), "\n\x1b[1m# Title\x1b[0m\n"; got != want {
		t.Errorf("heading = %q, want %q", got, want)
	}
}

func TestDemoKeepServesPageAndAPI(t *testing.T) {
	c := cmdtest.NewConsole("")
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	ended := make(chan error)
	ctx, stop := c.Interruptible(t.Context())
	defer stop()
	go func() { ended <- keep(ctx, &c.Env, &pool{http: addr}) }()
	for !strings.Contains(c.Out.String(), "scagent ui") {
		runtime.Gosched()
	}
	cmdtest.SignIn(t, regexp.MustCompile(`http\S+`).FindString(c.Out.String()))
	members := cmdtest.NewConsole("")
	_, shown, _ := strings.Cut(c.Out.String(), "SCAGENT_ADDR=")
	shown, _, _ = strings.Cut(shown, "\n")
	if status := RunLine(&members.Env, []string{"members", "-addr", shown}); status != 0 || !strings.Contains(members.Out.String(), "master") {
		t.Errorf("members = %d, %s%s; want those of the demo", status, members.Out.String(), members.Err.String())
	}
	c.SignalQueue <- os.Interrupt
	if err := <-ended; err != nil {
		t.Errorf("demo -keep = %v after ^C", err)
	}
}

func TestDemoOnWindowsUsesNoSh(t *testing.T) {
	ready, choose, submit := failoverCommands("windows")
	commands := []command{ready, choose, submit, gitCommand("windows")}
	checks := hiddenChecks("windows")
	for _, s := range tour("windows") {
		checks = append(checks, s.checks...)
	}
	for _, c := range checks {
		commands = append(commands, c.commands...)
	}

	unixOnly := regexp.MustCompile(`\$\w|\.sh\b|\b(sh|cat|cp|ls|tr|sleep)\b|-- echo`)
	for _, c := range commands {
		if found := unixOnly.FindString(c.line); found != "" {
			t.Errorf("%q uses %q, which doesn't work on Windows", c.line, found)
		}
	}
}
