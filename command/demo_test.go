package command

import (
	"crypto/rand"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/suite"
)

func TestDemoSurvivesLossOfLeader(t *testing.T) {
	suite.Long(t)
	c := newConsole("")
	d := &demo{env: &c.Env, dir: t.TempDir(), cluster: "demo-" + rand.Text()}
	if err := d.loseLeader(t.Context()); err != nil {
		t.Errorf("%v\n%s%s", err, &c.out, &c.err)
	}
}

func TestDemoKeepServesPageAndAPI(t *testing.T) {
	c := newConsole("")
	_, addr := newAgent(t, script)
	ended := make(chan error)
	ctx, stop := c.interruptible(t.Context())
	defer stop()
	go func() { ended <- keepDemo(ctx, &c.Env, addr) }()
	waitFor(t, func() bool { return strings.Contains(c.out.String(), "scagent ui") })
	signIn(t, regexp.MustCompile(`http\S+`).FindString(c.out.String()))
	members := newConsole("")
	_, shown, _ := strings.Cut(c.out.String(), "SCAGENT_ADDR=")
	shown, _, _ = strings.Cut(shown, "\n")
	if status := Run(&members.Env, []string{"members", "-addr", shown}); status != 0 || !strings.Contains(members.out.String(), "master") {
		t.Errorf("members = %d, %s%s; want those of the demo", status, members.out.String(), members.err.String())
	}
	c.signals <- os.Interrupt
	if err := <-ended; err != nil {
		t.Errorf("demo -keep = %v after ^C", err)
	}
}
