//go:build integration

package agent_test

import (
	"slices"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzMessage delivers gossip messages to an agent. No message may cause a panic, or a dial
// to a host that is not a member. Unknown messages are counted.
func FuzzMessage(f *testing.F) {
	c := agenttest.New(f, 1)
	a := c.Agent(1)
	f.Add([]byte{})
	f.Add(make([]byte, 33))
	f.Add(append([]byte{agent.MessageAnnounce}, make([]byte, 32)...))
	f.Add(append([]byte{agent.MessageAnnounce}, make([]byte, 32+5*180)...))
	f.Add(append([]byte{agent.MessageAnnounce}, make([]byte, 32+4)...))
	f.Add([]byte{2})
	f.Add([]byte{agent.MessageBus})
	f.Add(append([]byte{agent.MessageCall}, make([]byte, 21)...))
	f.Add(append([]byte{agent.MessageMeet}, make([]byte, 29)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		meant := a.OnMessage(slices.Clone(b))
		if want := len(b) >= 33 && b[0] == agent.MessageAnnounce && (len(b)-33)%5 == 0 ||
			len(b) == 22 && b[0] == agent.MessageCall || len(b) == 30 && b[0] == agent.MessageMeet ||
			len(b) == 1 && b[0] == agent.MessageRotated || len(b) > 0 && b[0] == agent.MessageBus; meant != want {
			t.Errorf("OnMessage(%x) accepts the message: %v, want %v", b, meant, want)
		}
		if !a.Ready() {
			t.Error("the agent is not up any more")
		}
	})
}
