//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fulldisk"
	"github.com/scagent/scagent/test/harness/suite"
)

// uploadKinds submit a task that no worker runs, and return how many runs the keepers must have then.
var uploadKinds = map[string]func(context.Context, *client.Client, api.TaskSpec) (runs int, err error){
	"submit": func(ctx context.Context, c *client.Client, task api.TaskSpec) (int, error) {
		_, err := c.Submit(ctx, api.SubmitRequest{Task: task, Target: noWorker, Unmatched: true})
		return 1, err
	},
	"batch": func(ctx context.Context, c *client.Client, task api.TaskSpec) (int, error) {
		_, err := c.HandOver(ctx, api.BatchRequest{Target: noWorker}, func(send func(any) error) error {
			return send(&api.BatchTask{TaskSpec: task})
		})
		return 1, err
	},
	"retry": func(ctx context.Context, c *client.Client, task api.TaskSpec) (int, error) {
		files := &api.RetryFiles{Inputs: []api.InputSpec{{Name: "data", Blob: task.Inputs[0].Blob}}}
		task.Inputs = nil
		job, err := c.Submit(ctx, api.SubmitRequest{Task: task, Target: noWorker, Unmatched: true})
		if err != nil {
			return 0, err
		}

		c.Cancel(ctx, job.Run, tasks.StopCancel) // the retry fails without it
		time.Sleep(slowFileTime / 20)
		_, err = c.Retry(ctx, job.Run, api.RetryRequest{Files: files})
		return 2, err
	},
}

var noWorker = tasks.Target{N: 1, Where: "data.never == 1"}

func TestUploadContinuesWithNextLeader(t *testing.T) {
	t.Parallel()
	closeAgent := func(p *agentlab.KeptPool, i int) { p.Agent(i).Close() }
	cutFromKeepers := func(p *agentlab.KeptPool, leader int) {
		p.Cut(leader, leader%3+1)
		p.Cut(leader, (leader+1)%3+1)
	}

	for name, c := range map[string]struct {
		kind  string
		lose  func(p *agentlab.KeptPool, leader int)
		after time.Duration
	}{
		"killed":               {"submit", (*agentlab.KeptPool).Kill, slowFileTime / 2},
		"switched off":         {"submit", (*agentlab.KeptPool).SwitchOff, slowFileTime / 2},
		"closed":               {"submit", closeAgent, slowFileTime / 2},
		"without majority":     {"submit", cutFromKeepers, slowFileTime / 4},
		"while followers copy": {"submit", (*agentlab.KeptPool).Kill, 3 * slowFileTime / 2},
		"batch":                {"batch", (*agentlab.KeptPool).Kill, slowFileTime / 2},
		"retry":                {"retry", (*agentlab.KeptPool).Kill, slowFileTime / 2},
	} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, name == "killed")
			agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
				leader := p.Leader(p.Keep("n1", "n2", "n3"))
				for i := 1; i <= 4; i++ {
					if i != leader {
						p.Net.SetRate(p.Host(i), slowLinkSpeed)
					}
				}

				laptop := agentlab.ClientOf(t, p.Cluster, 4)
				hash, _, err := laptop.PutBlob(t.Context(), bytes.NewReader(slowFile()))
				if err != nil {
					t.Fatal(err)
				}

				time.AfterFunc(c.after, func() {
					laptop.DropBlob(t.Context(), hash) // as if the upload had taken over 10 minutes
					c.lose(p, leader)
				})
				task := api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}, Inputs: []tasks.Input{{Name: "data", Content: tasks.Content{Blob: hash}}}}
				want, err := uploadKinds[c.kind](t.Context(), laptop, task)
				if err != nil {
					t.Fatal(err)
				}

				if runs, err := laptop.Runs(t.Context(), 10); len(runs) != want {
					t.Errorf("the keepers have %d runs (%v), want %d", len(runs), err, want)
				}
			})
		})
	}
}

func TestResultWaitsForRoomBeforeItTravels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		large := tasks.NewFunc("large", func(context.Context, int) ([]byte, error) { return slowFile(), nil })
		dir := t.TempDir()
		withState := func(i int, cfg *agent.Config) {
			cfg.StateDir = filepath.Join(dir, strconv.Itoa(i))
		}
		c := agenttest.New(t, 2, withState, func(_ int, a *agent.Agent) { a.Handle(large) })
		c.WaitMembers(t)

		blobs := filepath.Join(dir, "1", "blobs")
		fulldisk.Fill(blobs)
		time.AfterFunc(time.Minute, func() {
			if n := c.Net.Traffic(c.Host(1)).Received.StreamBytes; n > slowFileBytes/10 {
				t.Errorf("%d bytes have travelled to the full disk", n)
			}
			fulldisk.Free(blobs)
		})

		began := time.Now()
		got, err := large.Call(t.Context(), c.Agent(1), tasks.On("n2"), 0)
		if took := time.Since(began); !bytes.Equal(got, slowFile()) || took < time.Minute {
			t.Errorf("Call = %d bytes, %v after %v; want the result when there is room", len(got), err, took)
		}
	})
}

func TestSubmissionIsStoredOnceWheneverLeaderIsLost(t *testing.T) {
	t.Parallel()
	const delay = 10 * time.Millisecond

	for _, kind := range []string{"submit", "batch"} {
		for _, hops := range []time.Duration{5, 3, 4, 6}[:suite.Amount(1, 4)] { // from the arrival of the request to that of its answer
			agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
				leader := p.Leader(p.Keep("n1", "n2", "n3"))
				laptop := agentlab.ClientOf(t, p.Cluster, 4)
				submit := func() {
					if _, err := uploadKinds[kind](t.Context(), laptop, api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}}); err != nil {
						t.Errorf("%s, after %d hops: %v", kind, hops, err)
					}
				}

				submit() // it opens the connections
				p.Delay(delay)
				time.AfterFunc(hops*delay-delay/2, func() { p.SwitchOff(leader) })
				submit()

				time.Sleep(20 * time.Second)
				if runs, err := laptop.Runs(t.Context(), 10); len(runs) != 2 {
					t.Errorf("%s, after %d hops: the keepers have %d runs (%v), want 2", kind, hops, len(runs), err)
				}
			})
		}
	}
}

func TestUploadOutlastsOutageOfItsSender(t *testing.T) {
	t.Parallel()
	for _, seconds := range []time.Duration{15, 5, 8, 12}[:suite.Amount(1, 4)] {
		agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
			p.Keep("n1", "n2", "n3")
			p.Net.SetRate(p.Host(4), slowLinkSpeed)

			laptop := agentlab.ClientOf(t, p.Cluster, 4)
			hash, _, err := laptop.PutBlob(t.Context(), bytes.NewReader(slowFile()))
			if err != nil {
				t.Fatal(err)
			}

			time.AfterFunc(slowFileTime/2, func() {
				for keeper := 1; keeper <= 3; keeper++ {
					p.Cut(4, keeper)
				}
				time.AfterFunc(seconds*time.Second, p.Net.HealAll)
			})
			task := api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}, Inputs: []tasks.Input{{Name: "data", Content: tasks.Content{Blob: hash}}}}
			if _, err := uploadKinds["submit"](t.Context(), laptop, task); err != nil {
				t.Fatalf("with an outage of %d s: %v", seconds, err)
			}

			if runs, err := laptop.Runs(t.Context(), 10); len(runs) != 1 {
				t.Errorf("the keepers have %d runs (%v), want 1", len(runs), err)
			}
		})
	}
}
