package environment_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestFailuresInAnImagePointToTheImage(t *testing.T) {
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}

	images := rootfs.New(rootfs.Config{Dir: filepath.Join(t.TempDir(), "images")})
	defer images.Close()
	r := newRig(t, func(cfg *environment.Config) {
		cfg.RunProgram = nil
		cfg.Images = images
	})

	const needsRoot = "; hint: put system packages in the image, because a setup doesn't run as root"
	withShell := shellLayer(t)
	empty := make([]byte, 1024)

	for _, c := range []struct {
		layer       []byte
		setup, line string
		ending      string
	}{
		{withShell, "echo dpkg: requested operation requires superuser privilege; echo " + strings.Repeat("x", 300) + "; exit 100", "", needsRoot},
		{withShell, "echo ERROR: Unable to lock database: Permission denied; exit 99", "", needsRoot},
		{withShell, "echo no such package; exit 1", "", "exit 1: no such package"},
		{withShell, "npm ci", "", "not found; note: the image app doesn't include that program"},
		{withShell, "./unsent", "", "not found"},
		{withShell, "true", "tool", `tool: no such program in the image app; note: the PATH is "/bin"; hint: ` + phrase.EntrypointAdvice},
		{withShell, "true", "./unsent", "./unsent: no such program; hint: " + phrase.EntrypointAdvice},
		{empty, "true", "", "/bin/sh: no such program in the image app; hint: -shell and -setup need this shell, so use an image that includes it"},
	} {
		layers := []tasks.Content{{Blob: fmt.Sprintf("%x", sha256.Sum256(c.layer)), Size: int64(len(c.layer))}}
		variant := tasks.ImageVariant{Platform: tasks.Platform, Env: []string{"PATH=/bin"}, Layers: layers}

		a := r.attempt(c.setup)
		a.Task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{variant}}
		a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(c.layer)), nil
		}

		out := r.Run(t.Context(), a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
			s.Argv = []string{c.line}
			if _, err := process.Run(t.Context(), s); err != nil {
				return process.Failure(t.Context(), err)
			}
			return tasks.Outcome{}
		})
		if got := phrase.Line(out.Text); !strings.HasSuffix(got, c.ending) {
			t.Errorf("the setup %.40q with %q fails with %q, want the ending %q", c.setup, c.line, got, c.ending)
		}
	}
}
