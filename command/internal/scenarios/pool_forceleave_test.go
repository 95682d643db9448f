//go:build integration

package scenarios

import (
	"fmt"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/test/harness/apitest"
)

// remover is an agent of which one member has failed.
type remover struct{ *apitest.Backend }

func (r remover) ForceLeave(node string) (api.Member, error) {
	if node == "n2" {
		return api.Member{ID: "x2", Name: "n2", Status: "failed"}, nil
	}
	return api.Member{}, fmt.Errorf("member %q is not removed: %w", node, membership.ErrPresent)
}

func TestForceLeaveRemovesFailedMember(t *testing.T) {
	t.Parallel()
	addr := cmdtest.Serve(t, server.NewHandler(remover{apitest.New(t, cmdtest.Script)}, server.Options{}))
	cmdtest.NewConsole("").Want(t, []string{"force-leave", "n2", "-addr", addr}, 0, "", "scagent: removed n2 (x2) from the member list\n")
	cmdtest.NewConsole("").Want(t, []string{"force-leave", "-q", "n2", "-addr", addr}, 0, "", "")
	cmdtest.NewConsole("").Want(t, []string{"force-leave", "n1", "-addr", addr}, 1, "", "scagent: error: member \"n1\" is not removed: it's still alive\nscagent: hint: to remove it, run \"scagent leave\" on its host\n")
	cmdtest.NewConsole("").Want(t, []string{"force-leave", "-addr", addr}, 2, "", "scagent: error: expected the name or ID of one member\nscagent: hint: for usage, see: scagent force-leave -h\n")
}
