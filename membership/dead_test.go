package membership

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

func TestKilledProcessFailsSoon(t *testing.T) {
	t.Parallel()
	// The time until a probe is random: in 5% of all cases more than 3 s. A suspicion would
	// take another 5 s.
	var took []time.Duration
	for range 15 {
		synctest.Test(t, func(t *testing.T) {
			l := newLab(t)
			const count = 20
			nodes := l.pool(count, nil)
			time.Sleep(5 * time.Second)
			nodes[7].host.Kill()
			nodes[7].Close()
			others := append(nodes[:7:7], nodes[8:]...)
			took = append(took, within(t, time.Minute, "all others list it as failed", func() bool { return allSee(others, count-1) }))
			if s := others[0].status(testID(7)); s != Failed {
				t.Errorf("it is listed as %s, want failed", s)
			}
		})
	}
	slices.Sort(took)
	t.Logf("all others say so after %v", took)
	if m := took[len(took)/2]; m > 4*time.Second {
		t.Errorf("median time until all others list it as failed: %v in %d runs, want at most 4s", m, len(took))
	}
}

// Silence does not prove death: the host may be up and only its network down.
func TestPartitionedNodeIsSuspectFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		const count = 20
		nodes := l.pool(count, nil)
		time.Sleep(5 * time.Second)
		others := append(nodes[:7:7], nodes[8:]...)
		for _, n := range others {
			l.net.Cut(n.ip, nodes[7].ip)
		}
		during(t, 4*time.Second, "no node lists it as failed", func() bool { return allSee(others, count) })
		l.net.HealAll()
		time.Sleep(time.Minute)
		within(t, time.Minute, "all see all", func() bool { return allSee(nodes, count) })
	})
}

// A process that answers packets is alive, even if it refuses connections.
func TestRefusedDialWithoutSuspicionDoesNotFailMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(3, nil)
		nodes[2].config.Listener.Close()
		during(t, time.Minute, "it is present", func() bool { return allSee(nodes, 3) && nodes[0].status(testID(2)) == Alive })
	})
}

// A live process refutes the report of its death.
func TestMemberReportedDeadWhileAliveReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(5, nil)
		time.Sleep(5 * time.Second)
		nodes[0].reportDead(guard.Name(testID(3), "1"), 1)
		within(t, time.Second, "it is dead", func() bool { return nodes[0].status(testID(3)) == Failed })
		within(t, 5*time.Second, "it is back everywhere", func() bool { return allSee(nodes, 5) })
	})
}

func TestSuspectOfAnotherNodeFailsWhenItRefusesAConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := newLab(t).pool(3, nil)
		time.Sleep(5 * time.Second)
		observer := nodes[0]
		victim := nodes[2]
		name := victim.roster.self

		victim.host.Kill()
		proc, _ := observer.processOf(name)
		observer.observe(guard.MsgSuspect, name, nodes[1].roster.self, max(proc.aliveIncarnation, firstIncarnation))
		observer.transport.noteRefusal(name, syscall.ECONNREFUSED)

		// A probe of memberlist would need a second.
		within(t, 700*time.Millisecond, "the suspect has failed", func() bool { return observer.status(victim.config.ID) == Failed })
	})
}

// A node that is cut off finds all others dead, and may still have these reports to send when it returns.
func TestReturningNodeDoesNotMakeOthersFail(t *testing.T) {
	t.Parallel()
	for outage := 10 * time.Second; outage <= 30*time.Second; outage += time.Second {
		synctest.Test(t, func(t *testing.T) {
			l := newLab(t)
			const count = 5
			nodes := l.pool(count, nil)
			time.Sleep(5 * time.Second)

			away, others := nodes[0], nodes[1:]
			for _, n := range others {
				l.net.Cut(n.ip, away.ip)
			}
			time.Sleep(outage)
			l.net.HealAll()
			time.Sleep(5 * time.Second)
			within(t, time.Minute, "all see all", func() bool { return allSee(nodes, count) })

			for _, n := range others {
				for _, other := range others {
					if event := fmt.Sprintf("%s %s", WorkerUnavailable, other.config.Name); slices.Contains(n.seenEvents(), event) {
						t.Errorf("after an outage of %v of %s, %s reports %q", outage, away.config.Name, n.config.Name, event)
					}
				}
			}
		})
	}
}
