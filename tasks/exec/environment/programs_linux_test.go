package environment_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	helpers := map[string]func() int{sandbox.Name: process.SandboxMain, rootfs.Name: rootfs.Main, lazyfs.Name: lazyfs.Main}
	helper.Serve(helpers)
	helper.Offer(helpers)
	os.Exit(suite.Run(m))
}

func TestOverlayAndCopyGiveTheSameOutputs(t *testing.T) {
	for name, overlays := range map[string]bool{"copy": false, "overlay": true} {
		t.Run(name, func(t *testing.T) {
			if overlays {
				if why := sandbox.ProbeOverlay(t.TempDir(), nil); why != nil {
					t.Skip(why)
				}
			}

			r := newRig(t, func(cfg *environment.Config) {
				cfg.RunProgram = nil
				cfg.Overlays = func() bool { return overlays }
			})
			outside := t.TempDir()

			for range 2 {
				a := r.attempt(`mkdir d old; echo 1 >d/kept; echo 1 >d/gone; echo 1 >old/f; echo 1 >~/log; echo 1 >replaced; pwd >.at
					ln -s "$PWD/log" link; ln -s ` + outside + ` data; ln -s ` + outside + `/f file`)
				a.Task.Setup.Apart = true
				a.Task.Setup.Inputs = []tasks.Input{input("lock", "1")}
				a.Task.Inputs = []tasks.Input{input("replaced", "2"), input("data/f", "2"), input("file", "2"), input("d/in", "2")}
				a.Task.Shell = `test "$(cat .at)" = "$HOME" && rm d/gone && mv old new && printf 2 >>log`
				a.Task.Outputs = []string{"*"}
				a.Task.PackOutputs = true

				out := r.Run(t.Context(), a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
					ex, err := process.Run(t.Context(), s)
					if err != nil {
						return process.Failure(t.Context(), err)
					}
					return ex.Outcome(t.Context())
				})

				const want = "d/in=2(unchanged) d/kept=1 data/f=2(unchanged) file=2(unchanged) link=log lock=1(unchanged) " +
					"log=1\n2 new/f=1 replaced=2(unchanged)"
				if got := describe(t, out); got != want {
					t.Errorf("the outputs are\n%q, want\n%q", got, want)
				}
			}

			if written, _ := os.ReadDir(outside); len(written) > 0 {
				t.Errorf("inputs were written through links of the setup: %v", written)
			}
			if s := r.Stats(); s.Builds != 1 {
				t.Errorf("Stats = %+v, want one build", s)
			}
		})
	}
}

// commitSource returns a source whose files all have the name of the commit as their content.
func commitSource(commit, sub string) environment.Source {
	fill := func(_ context.Context, _ *execution.Attempt, d *workdir.Dir) ([]environment.Clone, error) {
		top := filepath.Join(d.Path(), sub)
		if err := os.MkdirAll(filepath.Join(top, "d"), 0o755); err != nil {
			return nil, err
		}

		for _, name := range []string{"d/cloned", "both", "input"} {
			if err := os.WriteFile(filepath.Join(top, name), []byte(commit), 0o644); err != nil {
				return nil, err
			}
		}
		return nil, nil
	}
	return environment.Source{Key: commit, Sub: sub, Fill: fill}
}

func TestCommitLiesBetweenSetupAndInputs(t *testing.T) {
	for name, overlays := range map[string]bool{"copy": false, "overlay": true} {
		t.Run(name, func(t *testing.T) {
			if overlays {
				if why := sandbox.ProbeOverlay(t.TempDir(), nil); why != nil {
					t.Skip(why)
				}
			}

			r := newRig(t, func(cfg *environment.Config) {
				cfg.RunProgram = nil
				cfg.Overlays = func() bool { return overlays }
			})

			for _, commit := range []string{"a", "a", "b"} {
				a := r.attempt("mkdir d && echo setup >d/made && echo setup >both")
				a.Task.Setup.Apart = true
				a.Task.Setup.WithoutCommit = true
				a.Task.Inputs = []tasks.Input{input("input", "task")}
				a.Task.Shell = "printf + >>d/cloned"
				a.Task.Outputs = []string{"*"}
				a.Task.PackOutputs = true

				out := r.RunFrom(t.Context(), a, commitSource(commit, "repo"), func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
					ex, err := process.Run(t.Context(), s)
					if err != nil {
						return process.Failure(t.Context(), err)
					}
					return ex.Outcome(t.Context())
				})

				want := "both=" + commit + " d/cloned=" + commit + "+ d/made=setup input=task(unchanged)"
				if got := describe(t, out); got != want {
					t.Errorf("the outputs are %q, want %q", got, want)
				}
			}

			if s := r.Stats(); s.Builds != 3 {
				t.Errorf("Stats = %+v, want the builds of one setup and two commits", s)
			}
		})
	}
}
