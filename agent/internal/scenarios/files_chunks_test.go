//go:build integration

package scenarios

import (
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

const (
	// slowFileBytes take slowFileTime on a link of slowLinkSpeed.
	slowFileBytes = 2_000_000
	slowLinkSpeed = 500_000
	slowFileTime  = 4 * time.Second
)

func slowFile() []byte {
	b := make([]byte, slowFileBytes)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestOnlyTheChangeOfAFileTravelsToKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		leader := p.Leader(p.Keep("n1", "n2", "n3"))
		for i := 1; i <= 4; i++ {
			if i != leader {
				p.Net.SetRate(p.Host(i), slowLinkSpeed)
			}
		}

		old := slowFile()
		if took := p.TimeToKeep(old); took < 3*slowFileTime/2 {
			t.Fatalf("the first file took %v; want it to pass two slow links", took)
		}
		p.AwaitKeepers(3)

		edited := slices.Concat(old[:slowFileBytes/2], []byte("new"), old[slowFileBytes/2:])
		if took := p.TimeToKeep(edited); took > slowFileTime/4 {
			t.Errorf("the edited file took %v, want at most %v", took, slowFileTime/4)
		}
	})
}

func TestOnlyTheChangeOfAnInputTravelsToARestartedWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		digest := tasks.NewFunc("digest", func(_ context.Context, b []byte) ([sha256.Size]byte, error) {
			return sha256.Sum256(b), nil
		})
		c := agenttest.New(t, 2, agenttest.KeepState(t), func(_ int, a *agent.Agent) { a.Handle(digest) })
		c.WaitMembers(t)
		c.Net.SetRate(c.Host(2), slowLinkSpeed)

		timeToCall := func(input []byte) time.Duration {
			began := time.Now()
			got, err := digest.Call(t.Context(), c.Agent(1), tasks.On("n2"), input)
			if err != nil || got != sha256.Sum256(input) {
				t.Fatalf("Call = %x, %v; want the hash of its input", got, err)
			}
			return time.Since(began)
		}

		old := slowFile()
		if took := timeToCall(old); took < slowFileTime/2 {
			t.Fatalf("the first input took %v; want it to pass the slow link", took)
		}

		c.Kill(2)
		c.Restart(t, 2)
		c.WaitMembers(t)
		timeToCall(nil) // waits for the link

		edited := slices.Concat(old[:slowFileBytes/2], []byte("new"), old[slowFileBytes/2:])
		if took := timeToCall(edited); took > slowFileTime/4 {
			t.Errorf("the edited input took %v, want at most %v", took, slowFileTime/4)
		}
	})
}
