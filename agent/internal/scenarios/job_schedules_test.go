//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// withAndWithoutKeepers runs a test in both kinds of pools. n1 and n2 are workers, and n3 is the keeper.
func withAndWithoutKeepers(t *testing.T, test func(t *testing.T, p *agentlab.KeptPool)) {
	t.Run("without keepers", func(t *testing.T) { agentlab.InKeptPool(t, 3, test) })
	t.Run("with keepers", func(t *testing.T) {
		agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
			p.Keep("n3")
			test(t, p)
		})
	})
}

func TestRetryRunsScheduleNow(t *testing.T) {
	t.Parallel()
	withAndWithoutKeepers(t, func(t *testing.T, p *agentlab.KeptPool) {
		c := agentlab.ClientOf(t, p.Cluster, 1)
		schedule, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0), Options: api.OptionsSpec{Every: "1h"}})
		if err != nil {
			t.Fatal(err)
		}

		run, err := c.Retry(t.Context(), schedule.Tasks[0].ID, api.RetryRequest{})
		if err != nil {
			t.Fatal(err)
		}
		p.AwaitDone(run.Run, 1)

		got, err := agentlab.ClientOf(t, p.Cluster, 2).Run(t.Context(), schedule.Run)
		if err != nil || got.Schedule == nil || *got.Schedule != (api.Schedule{Every: "1h", LastRun: run.Run}) {
			t.Errorf("the schedule is %+v, %v; want the last run %s", got.Schedule, err, run.Run)
		}
	})
}

func TestScheduleWithoutWorkerNamesReasonAndHost(t *testing.T) {
	t.Parallel()
	withAndWithoutKeepers(t, func(t *testing.T, p *agentlab.KeptPool) {
		c := agentlab.ClientOf(t, p.Cluster, 1)
		events, err := c.Events(t.Context(), 0, agent.EventScheduleFailed)
		if err != nil {
			t.Fatal(err)
		}
		defer events.Close()
		if err := p.Agent(2).SetAvailable(false); err != nil {
			t.Fatal(err)
		}

		wait, giveUp := tasks.DetachedWait.Seconds(), 5.0
		options := api.OptionsSpec{Every: "30s", WaitWorkersSeconds: &wait, GiveUpSeconds: &giveUp}
		if _, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0), Target: tasks.On("n2"), Options: options}); err != nil {
			t.Fatal(err)
		}

		defer time.AfterFunc(time.Minute, func() { events.Close() }).Stop()
		e, err := events.Next()
		var got agent.ScheduleFailure
		if err == nil {
			err = e.Data.Decode(&got)
		}
		if err != nil || got.Host != "n2" || !strings.Contains(got.Reason, "unavailable") {
			t.Errorf("the event has %+v, %v; want that n2 is unavailable", got, err)
		}
	})
}

func TestFailedScheduleIsNamedByItsOnlyTask(t *testing.T) {
	t.Parallel()
	withAndWithoutKeepers(t, func(t *testing.T, p *agentlab.KeptPool) {
		c := agentlab.ClientOf(t, p.Cluster, 1)
		events, err := c.Events(t.Context(), 0, agent.EventScheduleFailed)
		if err != nil {
			t.Fatal(err)
		}
		defer events.Close()
		if err := p.Agent(2).SetAvailable(false); err != nil {
			t.Fatal(err)
		}

		wait, giveUp := tasks.DetachedWait.Seconds(), 5.0
		options := api.OptionsSpec{Every: "30s", WaitWorkersSeconds: &wait, GiveUpSeconds: &giveUp}
		schedule, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0), Target: tasks.On("n2"), Options: options})
		if err != nil {
			t.Fatal(err)
		}

		defer time.AfterFunc(time.Minute, func() { events.Close() }).Stop()
		e, err := events.Next()
		var got map[string]any // hooks depend on the names of the fields
		if err == nil {
			err = e.Data.Decode(&got)
		}
		job, run := schedule.Tasks[0].ID.Short(), schedule.Run.Short()
		if err != nil || got["job"] != job || got["schedule"] != run || job == run {
			t.Errorf("the event has %v, %v; want the job %s, and a different ID for the schedule %s", got, err, job, run)
		}
	})
}

func TestTimedJobNamesAbsentHost(t *testing.T) {
	t.Parallel()
	withAndWithoutKeepers(t, func(t *testing.T, p *agentlab.KeptPool) {
		var jobs []tasks.ID
		for _, options := range []api.OptionsSpec{{At: "+1m"}, {Every: "1m"}} {
			s, err := agentlab.ClientOf(t, p.Cluster, 3).Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0), Target: tasks.Target{All: true}, Options: options})
			if err != nil {
				t.Fatal(err)
			}
			jobs = append(jobs, s.Run)
		}

		p.Kill(2)
		time.Sleep(70 * time.Second)

		for _, id := range jobs {
			got, err := agentlab.ClientOf(t, p.Cluster, 3).Run(t.Context(), id)
			if err != nil || len(got.Missing) != 1 || !strings.HasPrefix(got.Missing[0].Text, "n2 was down (failed") {
				t.Errorf("the job misses %+v, %v; want n2", got.Missing, err)
			}
		}
	})
}
