package agentcmd

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestTakenPortNamesTheAgentThatHasIt(t *testing.T) {
	taken := fmt.Errorf("listen: %w", syscall.EADDRINUSE)
	running := func() []api.Info { return []api.Info{{Name: "laptop", Addr: "10.0.0.1:44201"}} }

	if err := withPortOwner(taken, "0.0.0.0:44201", running); !strings.HasPrefix(err.Error(), `your agent "laptop" is already using port 44201`) {
		t.Errorf("the error is %q, want it to name the agent", err)
	}
	if err := withPortOwner(taken, "0.0.0.0:5000", running); err != taken {
		t.Errorf("the error for another program's port is %q, want it unchanged", err)
	}
}
