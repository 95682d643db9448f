package demo

import (
	"crypto/rand"
	"io"
	"log"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
)

// RunLine is command.Run. TestMain sets it, because only an external test can import that package.
var RunLine Runner

func TestDemoSurvivesLossOfLeader(t *testing.T) {
	suite.Long(t)
	c := cmdtest.NewConsole("")
	d := &demo{env: &c.Env, runLine: RunLine, dir: t.TempDir(), cluster: "demo-" + rand.Text()}
	if err := d.loseLeader(t.Context()); err != nil {
		t.Errorf("%v\n%s%s", err, &c.Out, &c.Err)
	}
}

func TestDemoHasSetupStep(t *testing.T) {
	suite.Long(t)
	c := cmdtest.NewConsole("")
	d := &demo{env: &c.Env, runLine: RunLine, dir: t.TempDir(), cluster: "demo-" + rand.Text()}
	d.logger = log.New(io.Discard, "", 0)
	defer d.close()
	if err := d.startAll(t.Context()); err != nil {
		t.Fatal(err)
	}

	for _, s := range steps {
		if !strings.Contains(s.line, "-setup") {
			continue
		}
		if err := d.command(t.Context(), s.line, s.status, s.want); err != nil {
			t.Errorf("%v\n%s%s", err, &c.Out, &c.Err)
		}
		return
	}
	t.Error("no step has -setup")
}

func TestDemoKeepServesPageAndAPI(t *testing.T) {
	c := cmdtest.NewConsole("")
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	ended := make(chan error)
	ctx, stop := c.Interruptible(t.Context())
	defer stop()
	go func() { ended <- keep(ctx, &c.Env, addr) }()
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
	ofUnix := regexp.MustCompile(`\$\w|\.sh\b|\b(sh|cat|tr|sleep)\b|-- echo`)
	for _, s := range append(stepsOn("windows"), gitStep("windows")) {
		if found := ofUnix.FindString(s.line); found != "" {
			t.Errorf("the step %q has %q, which Windows does not know", s.line, found)
		}
	}
}
