package environment_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
)

func TestKeptDirectoryHasItsEnvironmentAndOutputs(t *testing.T) {
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}

	layer := shellLayer(t)
	content := tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256(layer)), Size: int64(len(layer))}
	image := &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{{Platform: tasks.Platform, Layers: []tasks.Content{content}}}}
	made := []tasks.Input{input("made", "")}

	for name, task := range map[string]tasks.Task{
		"plain":          {Inputs: made},
		"overlay":        {Setup: &tasks.Setup{Line: ">made"}},
		"copy":           {Setup: &tasks.Setup{Line: ">made", Copy: true}},
		"image":          {Image: image, Inputs: made},
		"setup in image": {Image: image, Setup: &tasks.Setup{Line: ">made"}},
	} {
		t.Run(name, func(t *testing.T) {
			images := rootfs.New(rootfs.Config{Dir: filepath.Join(t.TempDir(), "images")})
			defer images.Close()
			r := newRig(t, func(cfg *environment.Config) {
				cfg.RunProgram = nil
				cfg.Images = images
				cfg.Overlays = func() bool { return true }
			})
			runner := cmdrun.New(workdir.Config{Root: r.cfg.Work.Root, Environments: r.Cache})

			task.Shell = `echo why >log; echo temp >"$TMPDIR/t"`
			task.Outputs = []string{"log", "missing"}
			task.KeepFailed = time.Hour
			a := r.attempt("")
			a.Task = &task
			a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
				return io.NopCloser(bytes.NewReader(layer)), nil
			}

			store := kept.NewStore(nil)
			defer store.Close()
			out := store.Run(t.Context(), a.ID, a.Run, a.Task, func(ctx context.Context) tasks.Outcome { return runner.Run(ctx, a) })
			door, leave := store.Enter(a.ID)
			if door == nil || len(out.Outputs) != 1 || string(out.Outputs[0].Inline) != "why\n" {
				t.Fatalf("Run = %+v, want the log and a kept directory", out)
			}

			var seen bytes.Buffer
			argv := []string{"sh", "-c", `exec 2>&1; read A <log; read B <"$TMPDIR/t"; echo $A $B *`}
			_, err := door.Enter(t.Context(), &process.Visit{Argv: argv, Stdout: &seen, Stderr: io.Discard})
			leave()
			if want := "why temp log made\n"; err != nil || seen.String() != want {
				t.Errorf("a command sees %q, %v; want %q", &seen, err, want)
			}

			store.Close()
			if left, _ := os.ReadDir(r.cfg.Work.Root); len(left) > 0 || r.Stats().InUse > 0 {
				t.Errorf("after Close, %v is left, and the cache has %+v", left, r.Stats())
			}
		})
	}
}
