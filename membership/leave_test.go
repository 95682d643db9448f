package membership

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"
)

// memberlist forgets a node half a minute after it has left, even its own. UpdateNode then panics.
func TestMetadataChangeLongAfterLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := newLab(t).pool(2, nil)
		gone := nodes[1]
		if err := gone.Leave(t.Context()); err != nil {
			t.Fatalf("Leave: %v", err)
		}
		time.Sleep(2 * gone.gossip.GossipToTheDeadTime)

		if err := gone.SetDocument(Document{Data: json.RawMessage(`"late"`)}); err != nil {
			t.Fatalf("SetDocument: %v", err)
		}
		during(t, 5*time.Second, "the node stays absent", func() bool { return nodes[0].present() == 1 })
	})
}
