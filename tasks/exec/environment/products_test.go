package environment_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

// makeProducts is a setup that makes files, changes "config", and writes "lock" again with its content.
func makeProducts(_ context.Context, _ *execution.Attempt, s *process.Spec) tasks.Outcome {
	for name, text := range map[string]string{"out": "", "src/m.o": "", "modules/a/b/c/d": "", "config": "changed", "lock": "1"} {
		path := filepath.Join(s.Dir, name)
		os.MkdirAll(filepath.Dir(path), 0o755)
		os.WriteFile(path, []byte(text), 0o644)
		os.Chtimes(path, time.Time{}, time.Unix(1, 0))
	}
	return tasks.Outcome{}
}

func TestInputThatReplacesProductOfSetupCausesWarning(t *testing.T) {
	const aboutOut = "-in replaces out, which the setup created; hint: leave it out with -exclude"
	r := newRig(t, func(cfg *environment.Config) { cfg.RunProgram = makeProducts })

	for _, c := range []struct {
		name   string
		inputs []string
		ends   tasks.Outcome
		want   string
	}{
		{name: "new file", inputs: []string{"out", "config", "src/m"}, want: aboutOut},
		{name: "unchanged files", inputs: []string{"lock", "src/m", "other"}},
		{name: "file added to a new directory", inputs: []string{"modules/a/mine"}},
		{name: "changed file", inputs: []string{"config"}, want: "-in replaces config, which the setup changed; hint: leave it out of -in"},
		{
			name:   "files in directories",
			inputs: []string{"src/m.o", "modules/a/b/c/d"},
			want:   "-in replaces modules, src/m.o, which the setup created; hint: leave them out with -exclude",
		},
		{
			name:   "program that fails",
			inputs: []string{"out"},
			ends:   tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: "exit status 1"},
			want:   "exit status 1; " + aboutOut,
		},
	} {
		a := r.attempt("make")
		a.Task.Setup.Apart = true
		a.Task.Setup.Inputs = []tasks.Input{input("lock", "1"), input("config", "1"), input("src/m", "1")}
		for _, name := range c.inputs {
			a.Task.Inputs = append(a.Task.Inputs, input(name, "local"))
		}

		out := r.Run(t.Context(), a, func(*workdir.Dir, *process.Spec) tasks.Outcome { return c.ends })
		if out.Code != c.ends.Code || out.Text != c.want {
			t.Errorf("%s: Run = %v, %q; want %q", c.name, out.Code, out.Text, c.want)
		}
		r.restart() // the list outlives the agent
	}
}
