//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"log"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// sharedLog collects the log of several agents.
type sharedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *sharedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *sharedLog) contains(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

func (l *sharedLog) option(_ int, cfg *agent.Config) { cfg.Logger = log.New(l, "", 0) }

func scheduleNightly(t *testing.T, a *agent.Agent, in int) tasks.ID {
	t.Helper()

	id, err := agent.Every(t.Context(), a, "nightly", "24h", agentlab.Add, agentlab.Pair{A: in}, tasks.JobOptions{At: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestNewReplicasShareScheduleAndKeys(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		p.Delay(50 * time.Millisecond)

		schedules := map[tasks.ID]bool{}
		jobs := map[tasks.ID]bool{}
		for range 3 {
			schedules[scheduleNightly(t, p.Agent(p.Add(t)), 0)] = true
			jobs[agentlab.Enqueue(t, p.Agent(p.Add(t)), agentlab.Add, agentlab.Pair{}, tasks.JobOptions{Key: "once"}).ID] = true
		}
		if len(schedules) != 1 || len(jobs) != 1 {
			t.Errorf("the replicas have %d schedules and %d jobs with one key", len(schedules), len(jobs))
		}
	}, agentlab.WithAdd)
}

func TestChangeOfLimitRightAfterStartReachesKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		p.Delay(50 * time.Millisecond)

		// Without a state directory, a restarted agent remembers no keepers.
		p.Kill(2)
		p.Restart(t, 2)
		began := time.Now()
		if _, err := p.Agent(2).Jobs().ChangeLimit(t.Context(), tasks.Limit{Name: "api", N: 1}); err != nil {
			t.Fatal(err)
		}
		if time.Since(began) == 0 {
			t.Error("ChangeLimit returned without asking another host")
		}
	}, agentlab.WithAdd)
}

func TestWaitForFirstSearch(t *testing.T) {
	t.Parallel()

	const silent, self = "10.0.0.9:44201", "10.0.0.1:44201"
	keyed := tasks.JobOptions{Key: "once"}
	limited := tasks.JobOptions{Limits: []tasks.Limit{{Name: "api", N: 1}}}

	for name, c := range map[string]struct {
		join        []string
		options     tasks.JobOptions
		timeout     time.Duration
		least, most time.Duration
		warns       bool
	}{
		"no seeds":             {options: keyed, most: 50 * time.Millisecond},
		"itself":               {join: []string{self}, options: keyed, most: 50 * time.Millisecond},
		"itself and a silent":  {join: []string{self, silent}, options: keyed, most: 10 * time.Second},
		"plain job":            {join: []string{silent}},
		"key":                  {join: []string{silent}, options: keyed, least: 9 * time.Second, most: 10100 * time.Millisecond, warns: true},
		"limit":                {join: []string{silent}, options: limited, least: 9 * time.Second, most: 10100 * time.Millisecond, warns: true},
		"deadline of a caller": {join: []string{silent}, options: keyed, timeout: 3 * time.Second, least: 2 * time.Second, most: 2900 * time.Millisecond, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logged sharedLog
				withSecret, _ := agentlab.SecretFiles(t, secret.New())
				seeds := func(_ int, cfg *agent.Config) { cfg.Join = c.join }
				a := agenttest.New(t, 1, withSecret, seeds, logged.option, agentlab.WithAdd).Agent(1)

				ctx := t.Context()
				if c.timeout > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.timeout)
					defer cancel()
				}

				began := time.Now()
				_, err := agentlab.Add.Enqueue(ctx, a, agentlab.Pair{}, c.options)
				if took := time.Since(began); err != nil || took < c.least || took > c.most {
					t.Errorf("Enqueue = %v after %v, want success after %v to %v", err, took, c.least, c.most)
				}
				if warned := logged.contains("apply only to this host"); warned != c.warns {
					t.Errorf("the agent warned: %t, want %t", warned, c.warns)
				}
			})
		})
	}
}

func TestEveryEndsItsLocalTwin(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		program string
		localIn int
		ends    bool
	}{
		"same schedule":  {program: "shop", ends: true},
		"other contents": {program: "shop", localIn: 1, ends: true},
		"no program":     {}, // like a schedule from the command line
	} {
		t.Run(name, func(t *testing.T) {
			var logged sharedLog
			program := func(_ int, cfg *agent.Config) { cfg.Program = c.program }

			agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
				local := scheduleNightly(t, p.Agent(1), c.localIn)
				p.Keep("n3")
				kept := scheduleNightly(t, p.Agent(1), 0)
				time.Sleep(time.Second)

				for id, wantsEnd := range map[tasks.ID]bool{local: c.ends, kept: false} {
					job, err := agentlab.ClientOf(t, p.Cluster, 1).Run(t.Context(), id)
					if hasEnded := job.FinishedAt != nil; err != nil || hasEnded != wantsEnd {
						t.Errorf("schedule %s has ended: %t, %v; want %t", id, hasEnded, err, wantsEnd)
					}
				}
				if logged.contains("ended the schedule nightly") != c.ends {
					t.Errorf("the log mentions the end: %t", !c.ends)
				}
			}, agentlab.WithAdd, program, logged.option)
		})
	}
}
