//go:build integration

package scenarios

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/apitest"
)

// patient is an agent that returns a given diagnosis.
type patient struct {
	*apitest.Backend
	found api.Diagnosis
	fail  error
	asked []string
}

func (p *patient) Diagnose(_ context.Context, addrs []string) (api.Diagnosis, error) {
	p.asked = addrs
	return p.found, p.fail
}

func TestDoctorPrintsFindings(t *testing.T) {
	t.Parallel()
	p := &patient{Backend: apitest.New(t, cmdtest.Script), found: api.Diagnosis{Findings: []api.Finding{}, Checked: []string{"this node"}}}
	addr := cmdtest.Serve(t, server.NewHandler(p, server.Options{}))
	run := func(args ...string) []string { return append([]string{"doctor", "-addr", addr}, args...) }

	cmdtest.NewConsole("").Want(t, run(), 0, "Nothing was found. Examined:\n    this node\n", "")
	cmdtest.NewConsole("").Want(t, run("-q"), 0, "", "")
	cmdtest.NewConsole("").Want(t, run("-json"), 0, "[]\n", "")
	p.found.Findings = []api.Finding{{Cause: api.CauseUDP, Text: "UDP is\nblocked", Remedy: "open it", Command: "ufw allow 44201"}, {Cause: api.CauseAlone, Text: "alone", Remedy: "start one"}}
	cmdtest.NewConsole("").Want(t, run("10.0.0.5", "h:1"), 1, "UDP is\\nblocked\n    open it: ufw allow 44201\nalone\n    start one\n", "")
	if got := strings.Join(p.asked, " "); got != "10.0.0.5 h:1" {
		t.Errorf("the agent was asked about %q", got)
	}
	cmdtest.NewConsole("").Want(t, run("-json"), 1, `[{"cause":"udp-blocked","text":"UDP is\nblocked","remedy":"open it","command":"ufw allow 44201"},{"cause":"alone","text":"alone","remedy":"start one"}]`+"\n", "")
	cmdtest.NewConsole("").Want(t, run("a b"), 2, "", "scagent: error: invalid address \"a b\": the host is missing or invalid\n"+
		"scagent: hint: use HOST, HOST:PORT, [IPV6]:PORT, srv:NAME or http://TRACKER:PORT\n")
	p.fail = errors.New("the agent is closed")
	cmdtest.NewConsole("").Want(t, run(), 1, "", "scagent: error: the agent is closed\n")
}
