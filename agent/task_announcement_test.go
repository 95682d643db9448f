//go:build integration

package agent_test

import (
	"bytes"
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
)

// capture records the UDP packets that the first agent of a cluster sends.
type capture struct {
	port.Network

	mu      sync.Mutex
	packets []capturedPacket
}

type capturedPacket struct {
	host string // of the receiver
	data []byte
}

type capturingConn struct {
	net.PacketConn
	capture *capture
}

func (c *capture) Listen(ctx context.Context, addr string) (net.Listener, net.PacketConn, error) {
	l, conn, err := c.Network.Listen(ctx, addr)
	return l, capturingConn{conn, c}, err
}

func (c capturingConn) WriteTo(b []byte, to net.Addr) (int, error) {
	host, _, _ := net.SplitHostPort(to.String())
	c.capture.mu.Lock()
	c.capture.packets = append(c.capture.packets, capturedPacket{host, slices.Clone(b)})
	c.capture.mu.Unlock()

	return c.PacketConn.WriteTo(b, to)
}

// receiversOf returns the sorted hosts to which a run was announced, once for each packet.
func (c *capture) receiversOf(run tasks.ID) (hosts []string) {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()

	head := append([]byte{agent.MessageAnnounce}, run[:]...)
	for _, p := range c.packets {
		if bytes.Contains(p.data, head) {
			hosts = append(hosts, p.host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// capturedCluster returns n agents without a secret, so that their packets can be read.
func capturedCluster(t *testing.T, n int) (*agenttest.Cluster, *capture) {
	sent := &capture{}
	c := agenttest.New(t, n, func(i int, cfg *agent.Config) {
		cfg.Open = true // the test reads the packets
		if i == 1 {
			sent.Network = cfg.Network
			cfg.Network = sent
		}
	})
	c.WaitMembers(t)
	return c, sent
}

var noopTask = tasks.Task{Kind: tasks.Function, Name: "scagent.noop"}

// runNoop runs a task of the first agent to its end, and returns the id of the run.
func runNoop(t *testing.T, c *agenttest.Cluster, target tasks.Target) tasks.ID {
	t.Helper()
	run, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(noopTask, target))
	if err != nil {
		t.Fatal(err)
	}

	results, err := run.Wait(t.Context())
	if err != nil || results[0].State != tasks.StateDone {
		t.Fatalf("Wait = %+v, %v; want a task that is done", results, err)
	}
	return run.ID()
}

func TestSubmitIsAnnouncedOnlyToWorkersWithoutLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, sent := capturedCluster(t, 4)

		for _, step := range []struct {
			name   string
			target tasks.Target
			want   []string
		}{
			{"own node", tasks.On("n1"), nil},
			{"no link", tasks.On("n2"), []string{c.Host(2)}},
			{"open link", tasks.On("n2"), nil},
			{"all workers", tasks.All(), []string{c.Host(3), c.Host(4)}},
		} {
			if got := sent.receiversOf(runNoop(t, c, step.target)); !slices.Equal(got, step.want) {
				t.Errorf("%s: announced to %v, want %v", step.name, got, step.want)
			}
		}
	})
}

func TestMapIsAnnouncedOnceToEachWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const inputs = 500
		c, sent := capturedCluster(t, 4)
		c.Delay(time.Millisecond)

		batch, err := c.Agent(1).OpenBatch(tasks.On("n2", "n3"), tasks.DefaultOptions(), inputs)
		if err != nil {
			t.Fatal(err)
		}
		for range inputs {
			if _, err := batch.Add(t.Context(), &noopTask); err != nil {
				t.Fatal(err)
			}
		}
		batch.Seal()
		for range batch.Results(t.Context()) {
		}

		if got, want := sent.receiversOf(batch.ID()), []string{c.Host(2), c.Host(3)}; !slices.Equal(got, want) {
			t.Errorf("announced to %v, want %v", got, want)
		}
	})
}

func TestRunIsAnnouncedOnceToUnreachableWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, sent := capturedCluster(t, 3)
		c.Cut(1, 2)

		run, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(noopTask, tasks.On("n2")))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // several dials fail

		if got := sent.receiversOf(run.ID()); len(got) != 1 {
			t.Errorf("announced to %v, want one packet for all dials", got)
		}
	})
}

func TestMasterDialsWithoutWaitingForAnnouncedWorkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := capturedCluster(t, 6)
		time.Sleep(5 * time.Second)

		start := time.Now()
		runNoop(t, c, tasks.All())
		if took := time.Since(start); took > 50*time.Millisecond {
			t.Errorf("the run took %v, want at most 50ms", took)
		}

		// The workers do not dial afterwards, even if the links have closed.
		for i := 2; i <= 6; i++ {
			c.Reset(1, i)
		}
		time.Sleep(time.Second)
		if n := c.Agent(1).Info().Counters; n["links_dialed"] != 5 || n["links_accepted"] != 0 {
			t.Errorf("%d links were dialled and %d accepted, want 5 and 0", n["links_dialed"], n["links_accepted"])
		}
	})
}

func TestAnnouncedWorkerDialsIfMasterCannot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := capturedCluster(t, 2)
		c.Net.Firewall(c.Host(2))
		time.Sleep(5 * time.Second) // it has sent a packet to the master

		start := time.Now()
		runNoop(t, c, tasks.On("n2"))
		if took := time.Since(start); took >= 200*time.Millisecond {
			t.Errorf("the run took %v, want less than the 200ms after which the master calls the worker", took)
		}
	})
}
