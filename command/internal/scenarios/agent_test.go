//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestAgentStartErrorNamesReason(t *testing.T) {
	t.Parallel()
	c := cmdtest.NewConsole("")
	status := command.Run(&c.Env, []string{"agent", "-state-dir", t.TempDir(), "-no-multicast", "-bind", "here:there"})
	if out := c.Err.String(); status != 1 || strings.Count(out, "\n") != 1 || !strings.Contains(out, "here:there") {
		t.Errorf("agent = %d, %q; want 1 and a line that names the address", status, out)
	}
}
