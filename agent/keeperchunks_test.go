package agent_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

const (
	// keptFileBytes take keptFileTime on a link of keptLinkSpeed.
	keptFileBytes = 2_000_000
	keptLinkSpeed = 500_000
	keptFileTime  = 4 * time.Second
)

func keptFile() []byte {
	b := make([]byte, keptFileBytes)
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
	inKeptPool(t, 4, func(t *testing.T, p *keptPool) {
		leader := p.leader(p.keep("n1", "n2", "n3"))
		for i := 1; i <= 4; i++ {
			if i != leader {
				p.Net.SetRate(p.Host(i), keptLinkSpeed)
			}
		}

		old := keptFile()
		if took := p.timeToKeep(old); took < 3*keptFileTime/2 {
			t.Fatalf("the first file took %v; want it to pass two slow links", took)
		}
		p.awaitKeepers(3)

		edited := slices.Concat(old[:keptFileBytes/2], []byte("new"), old[keptFileBytes/2:])
		if took := p.timeToKeep(edited); took > keptFileTime/4 {
			t.Errorf("the edited file took %v, want at most %v", took, keptFileTime/4)
		}
	})
}
