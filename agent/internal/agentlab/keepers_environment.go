package agentlab

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
)

// environmentJob is a detached job with a setup and an image. It stays queued, since no worker of a test network runs images.
type environmentJob struct {
	api.Submitted
	lock, Layer string // the hashes of the setup's file and of the layer
}

var (
	lockText  = strings.Repeat("lock", 50_000)
	layerText = strings.Repeat("layer", 50_000)
)

// SubmitEnvironment submits a job with a setup and an image, after uploading their blobs. If every
// isn't empty, the job is a schedule with that interval.
func (p *KeptPool) SubmitEnvironment(c *client.Client, every string) environmentJob {
	p.T.Helper()
	put := func(text string) string {
		hash, _, err := c.PutBlob(p.T.Context(), strings.NewReader(text))
		if err != nil {
			p.T.Fatal(err)
		}
		return hash
	}
	job := environmentJob{lock: put(lockText), Layer: put(layerText)}

	variant := tasks.ImageVariant{Platform: tasks.Platform, Layers: []tasks.Content{{Blob: job.Layer}}}
	task := api.TaskSpec{
		Kind:  tasks.Command,
		Argv:  []string{"true"},
		Setup: &tasks.Setup{Line: "make", Apart: true, Inputs: []tasks.Input{{Name: "lock", Content: tasks.Content{Blob: job.lock}}}},
		Image: &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{variant}},
	}
	wait := (24 * time.Hour).Seconds()
	request := api.SubmitRequest{Task: task, Unmatched: true, Options: api.OptionsSpec{Every: every, WaitWorkersSeconds: &wait}}

	var err error
	job.Submitted, err = c.WithSources(uploaded.Sources{"lock": "/project/lock"}).Submit(p.T.Context(), request)
	if err != nil {
		p.T.Fatal(err)
	}
	return job
}

// RetryEnvironment retries a job, or runs a schedule now.
func (p *KeptPool) RetryEnvironment(c *client.Client, job environmentJob) environmentJob {
	p.T.Helper()
	var err error
	if job.Submitted, err = c.Retry(p.T.Context(), job.Tasks[0].ID, api.RetryRequest{}); err != nil {
		p.T.Fatal(err)
	}
	return job
}

// WantEnvironment checks that job is waiting for a worker that runs images, and that the input file
// of its setup is still recorded. It cancels the job.
func (p *KeptPool) WantEnvironment(c *client.Client, job environmentJob) {
	p.T.Helper()
	ctx := p.T.Context()
	p.Await(func() error {
		if run, err := c.Run(ctx, job.Run); err != nil || !strings.Contains(run.Waits, "not running images") {
			return fmt.Errorf("the run is %+v, %v; want it to wait for a worker with images", run.RunSummary, err)
		}
		return nil
	})

	if _, err := c.Cancel(ctx, job.Run, tasks.StopCancel); err != nil {
		p.T.Fatal(err)
	}
	p.Await(func() error {
		preview, err := c.PreviewRetry(ctx, job.Run, false)
		if err != nil || len(preview.Files) != 1 || preview.Files[0].SHA256 != job.lock {
			return fmt.Errorf("the files are %+v, %v; want that of the setup", preview.Files, err)
		}
		return nil
	})
}

// WantBlobs checks that open returns the right data for the job's setup file and image layer.
func (p *KeptPool) WantBlobs(job environmentJob, open func(hash string) (io.ReadCloser, error)) {
	p.T.Helper()
	for hash, want := range map[string]string{job.lock: lockText, job.Layer: layerText} {
		f, err := open(hash)
		if err != nil {
			p.T.Fatalf("%.5s: %v", want, err)
		}

		got, err := io.ReadAll(f)
		f.Close()
		if err != nil || string(got) != want {
			p.T.Errorf("%.5s has %d bytes, %v; want %d", want, len(got), err, len(want))
		}
	}
}
