package command

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestManualsAreComplete(t *testing.T) {
	t.Parallel()
	for _, c := range commands() {
		if m := c.manual(); m.About == "" || m.Usage == "" || m.Example == "" {
			t.Errorf("the manual of %s lacks something: %+v", c.name, m)
		}
	}
}

func TestHelpOfHelpListsTopics(t *testing.T) {
	t.Parallel()
	help, _ := findCommand("help")
	if about := help.manual().About; !strings.Contains(about, strings.Join(topicNames(), ", ")) {
		t.Errorf("help -h says %s; want the topics %v", about, topicNames())
	}
}

func TestManualListsEveryCommandFlagAndTopic(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"man"}, {"man", "-markdown"}} {
		c := cmdtest.NewConsole("")
		if status := Run(&c.Env, args); status != 0 || c.Err.String() != "" {
			t.Fatalf("%v = %d, %s", args, status, c.Err.String())
		}
		text := strings.ReplaceAll(c.Out.String(), `\-`, "-")
		for _, e := range commands() {
			if !strings.Contains(text, "scagent "+e.name) {
				t.Errorf("%v has nothing on %s", args, e.name)
			}
		}
		for _, name := range cmdflag.New(agentcmd.Flags, &agentcmd.Options{}).Names() {
			if !strings.Contains(text, "-"+name) {
				t.Errorf("%v has nothing on -%s", args, name)
			}
		}
		for _, topic := range topicNames() {
			if !strings.Contains(text, "\n### "+topic+"\n") && !strings.Contains(text, "\n.SS \""+topic+"\"\n") {
				t.Errorf("%v has nothing on %s", args, topic)
			}
		}
	}
}

func TestManPageIsValidRoff(t *testing.T) {
	t.Parallel()
	groff, err := exec.LookPath("groff")
	if err != nil {
		t.Skip("no groff here")
	}
	c := cmdtest.NewConsole("")
	Run(&c.Env, []string{"man"})
	cmd := exec.Command(groff, "-man", "-ww", "-Tutf8", "-rLL=100n")
	cmd.Stdin = strings.NewReader(c.Out.String())
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil || said.Len() > 0 || !strings.Contains(string(out), "scagent submit hostname\n") {
		t.Errorf("groff: %v, %s", err, said.String())
	}
}
