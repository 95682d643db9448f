//go:build integration

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// timedCall is the argument of the function in TestRestartsDoNotChangeAttempts.
type timedCall struct {
	Job   string
	Fails bool
	Wait  time.Duration // for RetryAfter; 0: the job's RetryWait applies
}

// attemptTimes has the starts of each job's attempts, as times since the submission.
type attemptTimes map[string][]time.Duration

const (
	// Each outage can delay an attempt by its length and by the election of a leader.
	outages      = 4
	outageLength = 3 * time.Second
	outageCost   = 20 * time.Second

	seededWait = time.Minute // the RetryWait of a job, which adds up to a quarter at random
)

// runTimedJobs submits jobs that wait in every way. If disturb is not nil, it is called at the times that a seed gives.
func runTimedJobs(t *testing.T, keepers []string, seed uint64, disturb func(*agentlab.KeptPool)) attemptTimes {
	var mu sync.Mutex
	var began time.Time
	times := attemptTimes{}

	f := tasks.NewFunc("timed", func(_ context.Context, c timedCall) (int, error) {
		mu.Lock()
		times[c.Job] = append(times[c.Job], time.Since(began))
		mu.Unlock()

		time.Sleep(5 * time.Second)
		switch {
		case c.Wait > 0:
			return 0, tasks.RetryAfter(c.Wait, errors.New("later"))
		case c.Fails:
			return 0, errors.New("no")
		}
		return 0, nil
	})

	inLastingPool(t, 3+len(keepers), func(t *testing.T, p *agentlab.KeptPool) {
		if keepers != nil {
			p.Keep(keepers...)
		}

		a := p.Agent(3)
		mu.Lock()
		began = time.Now()
		mu.Unlock()

		agentlab.Enqueue(t, a, f, timedCall{Job: "retry after", Wait: 4 * time.Minute}, tasks.JobOptions{CallOptions: tasks.CallOptions{Retry: 2}})
		agentlab.Enqueue(t, a, f, timedCall{Job: "retry wait", Fails: true}, tasks.JobOptions{CallOptions: tasks.CallOptions{Retry: 3, RetryWait: seededWait}})
		agentlab.Enqueue(t, a, f, timedCall{Job: "at"}, tasks.JobOptions{At: time.Now().Add(5 * time.Minute)})
		for range 4 {
			agentlab.Enqueue(t, a, f, timedCall{Job: "rate"}, tasks.JobOptions{Limits: []tasks.Limit{{Name: "api", N: 1, Per: 3 * time.Minute}}})
		}

		paused, err := f.JobTask(timedCall{Job: "pause"}, &tasks.JobOptions{})
		if err != nil {
			t.Fatal(err)
		}
		list := api.BatchRequest{Options: api.OptionsSpec{PauseSeconds: 180}}
		_, err = agentlab.ClientOf(t, p.Cluster, 3).HandOver(t.Context(), list, func(send func(any) error) error {
			line := &api.BatchTask{TaskSpec: api.TaskSpec(paused)}
			return errors.Join(send(line), send(line), send(line), send(line))
		})
		if err != nil {
			t.Fatal(err)
		}

		// Some outages begin right at a start or at the end of an attempt.
		random := rand.New(rand.NewPCG(seed, 0))
		for i := 0; i < outages && disturb != nil; i++ {
			at := time.Duration(random.Int64N(int64(150 * time.Second)))
			if random.IntN(2) == 0 {
				at = []time.Duration{0, 5 * time.Second}[random.IntN(2)] + time.Duration(random.IntN(3))*time.Millisecond
			}
			time.Sleep(time.Until(began.Add(time.Duration(i)*3*time.Minute + at)))
			disturb(p)
		}
		time.Sleep(time.Until(began.Add(14 * time.Minute)))
	}, func(_ int, a *agent.Agent) { a.Handle(f) })

	return times
}

func TestRestartsDoNotChangeAttempts(t *testing.T) {
	t.Parallel()
	restart := func(p *agentlab.KeptPool, i int) {
		p.Kill(i)
		time.Sleep(outageLength)
		p.Restart(p.T, i)
	}

	for name, c := range map[string]struct {
		keepers []string
		disturb func(*agentlab.KeptPool)
	}{
		"agent": {nil, func(p *agentlab.KeptPool) { restart(p, 3) }},
		"leader": {[]string{"n4", "n5", "n6"}, func(p *agentlab.KeptPool) {
			restart(p, p.Leader(p.Agent(1).Keepers(p.T.Context())))
			p.AwaitKeepers(3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := runTimedJobs(t, c.keepers, 0, nil)

			for seed := range uint64(suite.Size(suite.Amount(1, 3), 50)) {
				got := runTimedJobs(t, c.keepers, seed, c.disturb)
				for job := range want {
					if problem := compareAttempts(job, got[job], want[job]); problem != "" {
						t.Errorf("seed %d, %s: %s\n got %v\nwant %v", seed, job, problem, got[job], want[job])
					}
				}
			}
		})
	}
}

// compareAttempts returns how the attempts of a job differ from those in the undisturbed run, or "".
func compareAttempts(job string, got, want []time.Duration) string {
	if len(got) != len(want) {
		return "the number of attempts differs"
	}

	for i := range got {
		gotGap, wantGap := got[i], want[i]
		if i > 0 {
			gotGap, wantGap = got[i]-got[i-1], want[i]-want[i-1]
		}

		tolerance := 2 * time.Second
		if strings.HasSuffix(job, "wait") && i > 0 {
			tolerance += seededWait << (i - 1) / 4
		}
		if gotGap < wantGap-tolerance || gotGap > wantGap+tolerance+outageCost {
			return fmt.Sprintf("attempt %d came after %v instead of %v", i+1, gotGap, wantGap)
		}
	}
	return ""
}

func TestPlainCallsRefuseLimits(t *testing.T) {
	agentlab.InKeptPool(t, 1, func(t *testing.T, p *agentlab.KeptPool) {
		a, ctx := p.Agent(1), t.Context()
		s := tasks.Submission{Task: tasks.Task{Kind: tasks.Function, Name: "nap"}, Target: tasks.Any(), Options: tasks.DefaultOptions()}
		s.Options.Limits = "api=1"

		_, call := a.CallWith(ctx, s.Task, s.Target, s.Options)
		_, run := a.Submit(ctx, s)
		_, many := a.SubmitMany(ctx, []tasks.Submission{s})
		_, _, followed := a.SubmitFollowed(ctx, s)
		_, batch := a.OpenBatch(s.Target, s.Options, 0)
		_, _, followedBatch := a.OpenBatchFollowed(s.Target, s.Options, 0)

		errs := []error{call, run, many, followed, batch, followedBatch}
		if slices.ContainsFunc(errs, func(err error) bool {
			return !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), "Enqueue")
		}) {
			t.Errorf("the errors are %q; want each to recommend Enqueue", errs)
		}

		o := tasks.JobOptions{Limits: []tasks.Limit{{Name: "a=1,b", N: 1}}}
		if _, _, err := a.Enqueue(ctx, s.Task, o); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("Enqueue with an invalid name = %v, want ErrBadOptions", err)
		}
	})
}
