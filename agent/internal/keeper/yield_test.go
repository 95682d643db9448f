package keeper

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/release"
)

// masterOfRelease has a job that only the next release reads.
type masterOfRelease struct {
	idleMaster
	own release.Number
}

func (m masterOfRelease) ReadsAll() bool { return m.own > release.Current }

// withLaterRecords runs a test with three keepers that cannot read all records. blindStarts counts how often such a
// keeper has started the member pool.
func withLaterRecords(t *testing.T, test func(t *testing.T, c *cluster, blindStarts *atomic.Int32)) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		var blindStarts atomic.Int32
		c.lead = func(ctx context.Context, h *host, term *Term) error {
			m := masterOfRelease{own: term.r.cfg.Release}
			if err := term.YieldUnlessReadable(ctx, m); err != nil {
				return err
			}
			if !m.ReadsAll() {
				blindStarts.Add(1)
			}

			term.Started(m)
			h.term.Store(term)
			defer h.term.Store(nil)
			<-ctx.Done()
			return nil
		}

		c.keep(c.hosts...)
		test(t, c, &blindStarts)
	})
}

func TestKeepersOfOneReleaseDoNotTakeTurns(t *testing.T) {
	withLaterRecords(t, func(t *testing.T, c *cluster, _ *atomic.Int32) {
		_, before := c.leader()
		time.Sleep(time.Minute)

		if _, after := c.leader(); after != before || strings.Contains(c.logged(), "handing over leadership") {
			t.Error("the leader has changed")
		}
	})
}

func TestLeaderYieldsToKeeperThatReadsAllRecords(t *testing.T) {
	withLaterRecords(t, func(t *testing.T, c *cluster, blindStarts *atomic.Int32) {
		newer := c.followers()[0]
		newer.restartWith(release.Current + 1)

		leader, term := c.leader()
		if leader != newer {
			t.Fatalf("%s leads, want %s", leader.Name, newer.Name)
		}

		// An older keeper wins an election.
		blindStarts.Store(0)
		older := c.followers()[0].replica().ID
		term.r.post(func() { term.r.node.TransferLeader(older) })
		time.Sleep(time.Minute)

		if leader, next := c.leader(); leader != newer || next == term {
			t.Errorf("%s leads, want %s in a new term", leader.Name, newer.Name)
		}
		if n := blindStarts.Load(); n > 0 {
			t.Errorf("older keepers have started the member pool %d times", n)
		}

		// The other jobs go on without the newer keeper.
		newer.kill()
		time.Sleep(time.Minute)
		if blindStarts.Load() == 0 {
			t.Error("no keeper runs the member pool")
		}
	})
}
