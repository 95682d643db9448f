package agentcmd

import (
	"encoding/xml"
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestLaunchdFileStartsAgentAndLetsItDrain(t *testing.T) {
	text, err := os.ReadFile("../../../docs/deploy/scagent.plist")
	if err != nil {
		t.Fatal(err)
	}

	// The file has one array and one integer.
	var job struct {
		ProgramArguments []string `xml:"dict>array>string"`
		ExitTimeOut      int      `xml:"dict>integer"`
	}
	if err := xml.Unmarshal(text, &job); err != nil {
		t.Fatal(err)
	}
	if len(job.ProgramArguments) < 2 || job.ProgramArguments[1] != "agent" {
		t.Fatalf("the arguments are %q, want the command agent", job.ProgramArguments)
	}

	o, err := ParseAgent(job.ProgramArguments[2:], cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}
	if limit := time.Duration(job.ExitTimeOut) * time.Second; limit <= o.drainTimeout {
		t.Errorf("launchd kills the agent after %v, within its drain timeout of %v", limit, o.drainTimeout)
	}
}
