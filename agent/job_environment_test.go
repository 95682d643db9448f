//go:build integration

package agent_test

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestRetryKeepsSetupAndImage(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 1, func(t *testing.T, p *agentlab.KeptPool) {
		c := agentlab.ClientOf(t, p.Cluster, 1)
		job := p.SubmitEnvironment(c, "")
		p.WantEnvironment(c, job)

		time.Sleep(3 * blob.Grace)
		job = p.RetryEnvironment(c, job)

		p.WantBlobs(job, func(hash string) (io.ReadCloser, error) { return c.GetBlob(t.Context(), hash) })
		p.WantEnvironment(c, job)
	}, agenttest.KeepState(t))
}

func TestScheduleKeepsSetupAndImage(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 1, func(t *testing.T, p *agentlab.KeptPool) {
		c := agentlab.ClientOf(t, p.Cluster, 1)
		job := p.SubmitEnvironment(c, "1h")

		time.Sleep(3 * blob.Grace)
		p.WantBlobs(job, func(hash string) (io.ReadCloser, error) { return c.GetBlob(t.Context(), hash) })

		time.Sleep(time.Hour - 3*blob.Grace + time.Minute)
		schedule, err := c.Run(t.Context(), job.Run)
		if err != nil || schedule.Schedule == nil || schedule.Schedule.LastRun == (tasks.ID{}) {
			t.Fatalf("the schedule is %+v, %v; want a run", schedule.Schedule, err)
		}

		job.Run = schedule.Schedule.LastRun
		p.WantEnvironment(c, job)
	}, agenttest.KeepState(t))
}

func TestNewLeaderKeepsSetupAndImage(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 6, func(t *testing.T, p *agentlab.KeptPool) {
		k := p.Keep("n3", "n4", "n5")
		job := p.SubmitEnvironment(agentlab.ClientOf(t, p.Cluster, 6), "")

		p.SwitchOff(6)
		p.SwitchOff(p.Leader(k))
		time.Sleep(time.Duration(suite.Size(20, 1200)) * time.Second) // the longer time is above blob.Grace
		p.AwaitLeader()

		c := agentlab.ClientOf(t, p.Cluster, 1)
		p.WantEnvironment(c, job)
		p.WantEnvironment(c, p.RetryEnvironment(c, job))
		p.WantBlobs(job, func(hash string) (io.ReadCloser, error) { return p.Agent(1).PoolBlob(t.Context(), hash) })
	})
}

func TestKeeperStoresTheLayerOfTwoJobsOnce(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		p.SubmitEnvironment(agentlab.ClientOf(t, p.Cluster, 1), "")
		job := p.SubmitEnvironment(agentlab.ClientOf(t, p.Cluster, 2), "")

		stored, _ := filepath.Glob(filepath.Join(p.Agent(3).Info().StateDir, "pool", "blobs", job.Layer+"*"))
		if len(stored) != 1 {
			t.Errorf("the keeper has the layer in %q, want one file", stored)
		}
	}, agenttest.KeepState(t))
}
