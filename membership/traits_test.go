package membership

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMemberThatMissedChangeOfTraitLearnsItSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(2, func(_ int, c *Config) { c.Profile = ProfileWAN })
		keeper, other := nodes[0], nodes[1]

		for _, has := range []bool{true, false, true, false} {
			time.Sleep(10 * time.Second) // earlier gossip ends

			// The loss outlasts the gossip of one announcement.
			l.net.SetLoss(1, 1)
			keeper.SetTrait(Keeper, has)
			time.Sleep(1500 * time.Millisecond)
			l.net.SetLoss(0, 1)

			within(t, 2*other.gossip.ProbeInterval, "the other member sees the change", func() bool {
				m, _ := other.Member(keeper.config.ID)
				return m.Traits.Has(Keeper) == has
			})
		}
	})
}
