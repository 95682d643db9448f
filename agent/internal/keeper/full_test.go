package keeper

import (
	"errors"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/blob"
)

func TestFullMajorityIsReportedAtOnceAndByName(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, term := c.leader()
		full := c.followers()
		for _, h := range full {
			h.free.Store(0)
		}
		wantError(t, errors.New(c.report().Problem), "can't accept jobs", full[0].Name, full[1].Name)

		hash, _, err := term.Blobs().Put(t.Context(), strings.NewReader("input"), 1<<20, blob.PutOptions{})
		c.must(err)
		answer := api.ErrorOf(term.Sync(hash))
		if answer.Code != api.CodeDiskFull || !strings.Contains(answer.Message, "full on the keeper k") {
			t.Errorf("a client gets %+v, want a full disk with the name of a keeper", answer)
		}
	})
}

func TestFullOnlyKeeperIsReportedAtOnce(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.keep(c.hosts...)
		c.hosts[0].free.Store(0)
		wantError(t, errors.New(c.report().Problem), "can't accept jobs", "k1 lacks disk space")
	})
}
