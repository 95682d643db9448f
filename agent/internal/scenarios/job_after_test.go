//go:build integration

package scenarios

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestKeyHoldsForPoolWithKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n1", "n2", "n3")
		req := api.SubmitRequest{Task: agentlab.NapTask(0), Options: api.OptionsSpec{Key: "k"}}
		first, err := agentlab.ClientOf(t, p.Cluster, 1).Submit(t.Context(), req)
		if err != nil || first.Duplicate {
			t.Fatalf("the first submission: %+v, %v", first, err)
		}
		s, err := agentlab.ClientOf(t, p.Cluster, 2).SubmitFollow(t.Context(), req)
		if _, r := agentlab.ReadStream(t, s, err); !s.Submitted().Duplicate || r.ID != first.Tasks[0].ID {
			t.Errorf("the followed submission is %+v, want %+v", s.Submitted(), first)
		}
		if last, err := agentlab.ClientOf(t, p.Cluster, 3).Submit(t.Context(), req); !last.Duplicate || last.Run != first.Run {
			t.Errorf("the submission after the success is %+v, %v; want %+v", last, err, first)
		}
		p.AwaitDone(first.Run, 1)
	})
}

func TestSubmitWithSameKeyReturnsEarlierRun(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 1, func(t *testing.T, p *agentlab.KeptPool) {
		s := tasks.Submission{Task: tasks.Task{Kind: tasks.Function, Name: "nap", Args: agentlab.NapTask(0).Args}, Options: tasks.DefaultOptions()}
		s.Options.Key = "k"
		first, err := p.Agent(1).Submit(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		if second, err := p.Agent(1).Submit(t.Context(), s); !errors.Is(err, tasks.ErrDuplicate) || second.ID() != first.ID() {
			t.Errorf("the second Submit = %v, %v; want the first run and ErrDuplicate", second, err)
		}
	})
}

func TestJobWaitsWhileOwnerOfEarlierJobIsAway(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		first, err := agentlab.ClientOf(t, p.Cluster, 3).Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0)})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		p.Cut(3, 1)
		p.Cut(3, 2)
		c := agentlab.ClientOf(t, p.Cluster, 1)
		second, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(1), Options: api.OptionsSpec{After: &[]tasks.ID{first.Run}}})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if r, err := c.Run(t.Context(), second.Run); r.Queued != 1 || !strings.Contains(r.Waits, "n3") {
			t.Errorf("the job is %+v, %v; want it to wait for n3", r, err)
		}
		p.Heal(3, 1)
		p.Heal(3, 2)
		time.Sleep(2 * time.Minute)
		if r, err := c.Run(t.Context(), second.Run); r.Done != 1 {
			t.Errorf("the job is %+v, %v; want it done", r, err)
		}
	})
}

func TestFailedRunOfScheduleIsEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agentlab.ClientOf(t, agenttest.New(t, 1), 1)
		events, err := c.Events(t.Context(), 0, "schedule.failed")
		if err != nil {
			t.Fatal(err)
		}
		defer events.Close()
		wait := 1.0
		options := api.OptionsSpec{Every: "1m", Name: "backup", WaitWorkersSeconds: &wait} // no worker has the function
		if _, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0), Options: options}); err != nil {
			t.Fatal(err)
		}
		e, err := events.Next()
		var data map[string]any
		if err == nil {
			err = e.Data.Decode(&data)
		}
		if err != nil || !strings.Contains(fmt.Sprint(data), "name:backup") {
			t.Errorf("the event is %+v, %v", e, err)
		}
	})
}

// A run without tasks has no time of its end.
func TestJobStartsAfterEmptyRunOfKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n1", "n2", "n3")
		empty, err := agentlab.ClientOf(t, p.Cluster, 1).HandOver(t.Context(), api.BatchRequest{}, func(func(any) error) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		c := agentlab.ClientOf(t, p.Cluster, 1)
		second, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(1), Options: api.OptionsSpec{After: &[]tasks.ID{empty.Run}, Keep: api.KeepHere}})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if r, err := c.Run(t.Context(), second.Run); r.Done != 1 {
			t.Errorf("the job is %+v, %v; want it done", r, err)
		}
	})
}
