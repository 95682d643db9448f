//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks/policy"
)

// This test program does not call RunHelper, so it has no images.
func TestWorkerThatRequiresImagesAndHasNoneSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, agentlab.WithPolicy(policy.Policy{Images: policy.RequireImages}))
		c.WaitMembers(t)

		for n, want := range map[int]string{1: "can read every file on this host", 2: "requires images, which don't work here"} {
			if got := c.Agent(n).Info().TaskAccess; !strings.Contains(got, want) {
				t.Errorf("agent %d: TaskAccess = %q, want %q in it", n, got, want)
			}
		}

		for _, m := range c.Agent(2).Members() {
			d := m.Document
			if m.Self && (d.Images != "" || d.NoImages == "" || !d.OnlyImages || d.Ships != "") {
				t.Errorf("the document is %+v; want only images, a reason against them, and no shipped programs", d)
			}
		}
	})
}
