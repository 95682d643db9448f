package agent_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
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

// timeToKeep submits a job with an input on n4, and returns how long the keepers took to accept it. No worker runs the job.
func (p *keptPool) timeToKeep(input []byte) time.Duration {
	p.t.Helper()
	laptop := local(p.t, p.Cluster, 4)
	hash, _, err := laptop.PutBlob(p.t.Context(), bytes.NewReader(input))
	if err != nil {
		p.t.Fatal(err)
	}

	hour := time.Hour.Seconds()
	began := time.Now()
	_, err = laptop.Submit(p.t.Context(), api.SubmitRequest{
		Task:      api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}, StdinBlob: hash},
		Target:    tasks.Target{N: 1, Where: "data.never == 1"},
		Unmatched: true,
		Options:   api.OptionsSpec{WaitWorkersSeconds: &hour},
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return time.Since(began)
}

func TestOnlyTheChangeOfAFileTravelsToKeepers(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 4, func(t *testing.T, p *keptPool) {
		leader := p.leader(p.keep("n1", "n2", "n3"))
		for i := 1; i <= 4; i++ {
			if i != leader {
				p.Net.SetRate(p.Host(i), slowLinkSpeed)
			}
		}

		old := slowFile()
		if took := p.timeToKeep(old); took < 3*slowFileTime/2 {
			t.Fatalf("the first file took %v; want it to pass two slow links", took)
		}
		p.awaitKeepers(3)

		edited := slices.Concat(old[:slowFileBytes/2], []byte("new"), old[slowFileBytes/2:])
		if took := p.timeToKeep(edited); took > slowFileTime/4 {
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
