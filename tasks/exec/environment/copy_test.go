package environment_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

func claimOverlays(cfg *environment.Config) { cfg.Overlays = func() bool { return true } }

func TestCopyIsVisibleOnHostAndSharesNoEntryWithOverlays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, claimOverlays)
		r.Run(t.Context(), r.attempt("install"), func(*workdir.Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{} })

		for range 2 {
			a := r.attempt("install")
			a.Task.Setup.Copy = true
			r.mustRun(a, 2)
		}
	})
}

func TestOnlyFailureInOverlayNamesSetupCopy(t *testing.T) {
	for name, c := range map[string]struct {
		code           tasks.Code
		copies, advice bool
	}{
		"failure in an overlay": {code: tasks.Exit, advice: true},
		"success in an overlay": {code: tasks.OK},
		"failure in a copy":     {code: tasks.Exit, copies: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, claimOverlays)
			a := r.attempt("install")
			a.Task.Setup.Copy = c.copies

			out := r.Run(t.Context(), a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
				fmt.Fprint(s.Stderr, strings.Repeat("noise\n", 2000), "Invalid cross-")
				fmt.Fprintln(s.Stderr, "device link")
				return tasks.Outcome{Code: c.code}
			})
			if out.Cause.Is(tasks.CauseOverlay) != c.advice || strings.HasSuffix(out.Text, "try -setup-copy") != c.advice {
				t.Errorf("%s: Run = %q with the cause %v, want advice: %t", name, out.Text, out.Cause, c.advice)
			}
		})
	}
}
