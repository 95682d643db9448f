package environment_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/harness/checkpointtest"
)

func TestCheckpointOutlastsAttemptsInImagesAndOverlays(t *testing.T) {
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}

	images := rootfs.New(rootfs.Config{Dir: filepath.Join(t.TempDir(), "images")})
	defer images.Close()
	r := newRig(t, func(cfg *environment.Config) {
		cfg.RunProgram = nil
		cfg.Images = images
	})

	layer := shellLayer(t)
	content := tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256(layer)), Size: int64(len(layer))}
	image := &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{{Platform: tasks.Platform, Layers: []tasks.Content{content}}}}

	for setup, want := range map[string]string{"": "state=++", "printf setup >state": "state=setup++"} {
		saver := &checkpointtest.Saver{}
		for range 2 {
			a := r.attempt(setup)
			if setup == "" {
				a.Task.Setup = nil
			}
			a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
				return io.NopCloser(bytes.NewReader(layer)), nil
			}
			a.Task.Image = image
			a.Task.Shell = "printf + >>state; exit 1"
			a.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}
			saver.Attach(a)

			r.Run(t.Context(), a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
				ex, err := process.Run(t.Context(), s)
				if err != nil {
					return process.Failure(t.Context(), err)
				}
				return ex.Outcome(t.Context())
			})
		}

		if got := saver.Files(); got != want {
			t.Errorf("with the setup %q the checkpoint has %q, want %q", setup, got, want)
		}
	}
}
