package environment_test

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
)

func TestOwnHomeIsFreshAndOutsideOfProject(t *testing.T) {
	if why := sandbox.ProbeOverlay(t.TempDir(), nil); why != nil {
		t.Skip(why)
	}

	r := newRig(t, claimOverlays, func(cfg *environment.Config) { cfg.RunProgram = nil })
	work := r.cfg.Work
	work.Environments = r.Cache

	const line = "printf setup+ >~/login"
	for name, c := range map[string]struct {
		setup *tasks.Setup
		login string
	}{
		"no setup": {nil, "task"},
		"overlay":  {&tasks.Setup{Line: line}, "setup+task"},
		"copy":     {&tasks.Setup{Line: line, Copy: true}, "setup+task"},
	} {
		for range 2 {
			a := r.attempt("")
			a.Task.Setup = c.setup
			a.Task.OwnHome = true
			a.Task.Inputs = []tasks.Input{input("main", "1")}
			a.Task.Shell = "printf task >>~/login; echo $(ls -A) $(cat ~/login) >~/seen; cp ~/seen ."
			a.Task.Outputs = []string{"*"}
			a.Task.PackOutputs = true

			want := "main=1(unchanged) seen=main " + c.login
			if got := describe(t, cmdrun.New(work).Run(t.Context(), a)); got != want {
				t.Errorf("%s: the outputs are %q, want %q", name, got, want)
			}
		}
	}
}
