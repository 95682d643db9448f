package environment_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// shellLayer returns a layer with the shell of this host and its libraries.
func shellLayer(t *testing.T) []byte {
	libraries, err := exec.Command("ldd", "/bin/sh").Output()
	if err != nil {
		t.Skip("ldd /bin/sh:", err)
	}

	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, path := range regexp.MustCompile(`/\S+`).FindAllString("/bin/sh "+string(libraries), -1) {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		w.WriteHeader(&tar.Header{Name: path[1:], Mode: 0o755, Size: int64(len(data))})
		w.Write(data)
	}
	w.Close()
	return b.Bytes()
}

func TestTaskRunsInItsImageWithTheRootOfItsSetup(t *testing.T) {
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
	variant := tasks.ImageVariant{
		Platform: tasks.Platform,
		Env:      []string{"A=image", "B=image"},
		Layers:   []tasks.Content{{Blob: fmt.Sprintf("%x", sha256.Sum256(layer)), Size: int64(len(layer))}},
	}

	const setup = "echo $A >/installed; echo 1 >made"
	for _, c := range []struct{ setup, want string }{
		{setup, "made=1 out=/task image task image"},
		{setup, "made=1 out=/task image task image"},
		{"", "out=/task image task"},
	} {
		a := r.attempt(c.setup)
		if c.setup == "" {
			a.Task.Setup = nil
		}
		a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(layer)), nil
		}
		a.Task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{variant}}
		a.Task.Env = map[string]string{"B": "task"}
		a.Task.Shell = `read C </installed; echo changed >/installed && echo $PWD $A $B $C >out`
		a.Task.Outputs = []string{"*"}
		a.Task.PackOutputs = true

		out := r.Run(t.Context(), a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
			ex, err := process.Run(t.Context(), s)
			if err != nil {
				return process.Failure(t.Context(), err)
			}
			return ex.Outcome(t.Context())
		})
		if got := describe(t, out); got != c.want {
			t.Errorf("with the setup %q the outputs are %q, want %q", c.setup, got, c.want)
		}
	}
}
