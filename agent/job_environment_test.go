package agent_test

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/harness/suite"
)

// environmentJob is a detached job with a setup and an image. It stays queued, since no worker of a test network runs images.
type environmentJob struct {
	api.Submitted
	lock, layer string // the hashes of the setup's file and of the layer
}

var (
	lockText  = strings.Repeat("lock", 50_000)
	layerText = strings.Repeat("layer", 50_000)
)

// submitEnvironment uploads the blobs of a job and submits it. every is empty, or makes it a schedule.
func (p *keptPool) submitEnvironment(c *client.Client, every string) environmentJob {
	p.t.Helper()
	put := func(text string) string {
		hash, _, err := c.PutBlob(p.t.Context(), strings.NewReader(text))
		if err != nil {
			p.t.Fatal(err)
		}
		return hash
	}
	job := environmentJob{lock: put(lockText), layer: put(layerText)}

	variant := tasks.ImageVariant{Platform: tasks.Platform, Layers: []tasks.Content{{Blob: job.layer}}}
	task := api.TaskSpec{
		Kind:        tasks.Command,
		Argv:        []string{"true"},
		Setup:       "make",
		SetupInputs: []api.InputSpec{{Name: "lock", Blob: job.lock}},
		Image:       api.ImageSpecOf(&tasks.Image{Name: "app", Variants: []tasks.ImageVariant{variant}}),
	}
	wait := (24 * time.Hour).Seconds()
	request := api.SubmitRequest{Task: task, Unmatched: true, Options: api.OptionsSpec{Every: every, WaitWorkersSeconds: &wait}}

	var err error
	job.Submitted, err = c.WithSources(tasks.Sources{"lock": "/project/lock"}).Submit(p.t.Context(), request)
	if err != nil {
		p.t.Fatal(err)
	}
	return job
}

// retryEnvironment retries a job, or runs a schedule now.
func (p *keptPool) retryEnvironment(c *client.Client, job environmentJob) environmentJob {
	p.t.Helper()
	var err error
	if job.Submitted, err = c.Retry(p.t.Context(), job.Tasks[0].ID, api.RetryRequest{}); err != nil {
		p.t.Fatal(err)
	}
	return job
}

// wantEnvironment checks that a job waits for a worker with images, and that its setup has its file. It cancels the job.
func (p *keptPool) wantEnvironment(c *client.Client, job environmentJob) {
	p.t.Helper()
	ctx := p.t.Context()
	p.await(func() error {
		if run, err := c.Run(ctx, job.Run); err != nil || !strings.Contains(run.Waits, "not running images") {
			return fmt.Errorf("the run is %+v, %v; want it to wait for a worker with images", run.RunSummary, err)
		}
		return nil
	})

	if _, err := c.Cancel(ctx, job.Run, tasks.StopCancel); err != nil {
		p.t.Fatal(err)
	}
	p.await(func() error {
		preview, err := c.PreviewRetry(ctx, job.Run, false)
		if err != nil || len(preview.Files) != 1 || preview.Files[0].SHA256 != job.lock {
			return fmt.Errorf("the files are %+v, %v; want that of the setup", preview.Files, err)
		}
		return nil
	})
}

// wantBlobs checks that open returns the contents of a job.
func (p *keptPool) wantBlobs(job environmentJob, open func(hash string) (io.ReadCloser, error)) {
	p.t.Helper()
	for hash, want := range map[string]string{job.lock: lockText, job.layer: layerText} {
		f, err := open(hash)
		if err != nil {
			p.t.Fatalf("%.5s: %v", want, err)
		}

		got, err := io.ReadAll(f)
		f.Close()
		if err != nil || string(got) != want {
			p.t.Errorf("%.5s has %d bytes, %v; want %d", want, len(got), err, len(want))
		}
	}
}

func TestRetryKeepsSetupAndImage(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 1, func(t *testing.T, p *keptPool) {
		c := local(t, p.Cluster, 1)
		job := p.submitEnvironment(c, "")
		p.wantEnvironment(c, job)

		time.Sleep(3 * blob.Grace)
		job = p.retryEnvironment(c, job)

		p.wantBlobs(job, func(hash string) (io.ReadCloser, error) { return c.GetBlob(t.Context(), hash) })
		p.wantEnvironment(c, job)
	}, agenttest.KeepState(t))
}

func TestScheduleKeepsSetupAndImage(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 1, func(t *testing.T, p *keptPool) {
		c := local(t, p.Cluster, 1)
		job := p.submitEnvironment(c, "1h")

		time.Sleep(3 * blob.Grace)
		p.wantBlobs(job, func(hash string) (io.ReadCloser, error) { return c.GetBlob(t.Context(), hash) })

		time.Sleep(time.Hour - 3*blob.Grace + time.Minute)
		schedule, err := c.Run(t.Context(), job.Run)
		if err != nil || schedule.Schedule == nil || schedule.Schedule.LastRun == (tasks.ID{}) {
			t.Fatalf("the schedule is %+v, %v; want a run", schedule.Schedule, err)
		}

		job.Run = schedule.Schedule.LastRun
		p.wantEnvironment(c, job)
	}, agenttest.KeepState(t))
}

func TestNewLeaderKeepsSetupAndImage(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 6, func(t *testing.T, p *keptPool) {
		k := p.keep("n3", "n4", "n5")
		job := p.submitEnvironment(local(t, p.Cluster, 6), "")

		p.switchOff(6)
		p.switchOff(p.leader(k))
		time.Sleep(time.Duration(suite.Size(20, 1200)) * time.Second) // the longer time is above blob.Grace
		p.awaitLeader()

		c := local(t, p.Cluster, 1)
		p.wantEnvironment(c, job)
		p.wantEnvironment(c, p.retryEnvironment(c, job))
		p.wantBlobs(job, func(hash string) (io.ReadCloser, error) { return p.Agent(1).PoolBlob(t.Context(), hash) })
	})
}

func TestKeeperStoresTheLayerOfTwoJobsOnce(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 3, func(t *testing.T, p *keptPool) {
		p.keep("n3")
		p.submitEnvironment(local(t, p.Cluster, 1), "")
		job := p.submitEnvironment(local(t, p.Cluster, 2), "")

		stored, _ := filepath.Glob(filepath.Join(p.Agent(3).Info().StateDir, "pool", "blobs", job.layer+"*"))
		if len(stored) != 1 {
			t.Errorf("the keeper has the layer in %q, want one file", stored)
		}
	}, agenttest.KeepState(t))
}
