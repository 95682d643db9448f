package workdir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/stablepath"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
)

// runUnmounted runs an attempt of a project at the given path, on a worker that can neither mount nor protect it.
func runUnmounted(t *testing.T, a *execution.Attempt, do func(*Dir)) tasks.Outcome {
	cfg := &Config{Root: filepath.Join(t.TempDir(), "root")}
	cfg.Projects = NewProjects(cfg.Root, nil, []string{a.Task.Project.Path}) // no project covers a private path
	cfg.Projects.canProtect = func() bool { return false }

	a.Keep = func(string) (tasks.Content, error) { return tasks.Content{}, nil }
	return Run(t.Context(), cfg, a, func(d *Dir, _ *process.Spec) tasks.Outcome {
		do(d)
		return tasks.Outcome{Code: tasks.OK}
	})
}

func TestTaskThatCouldChangeRealFilesIsRefused(t *testing.T) {
	at := t.TempDir()

	for _, c := range []struct {
		name, path, file string
		isRefused        bool
	}{
		{"stored path", at, "run.sh", true},
		{"no stored path", at, "", false},
		{"another disk", filepath.Join(at, "missing"), "run.sh", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := &tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: c.path}}, Shell: "make"}
			project.SetPathStoredIn(task, c.file)

			hasRun := false
			out := runUnmounted(t, &execution.Attempt{Task: task}, func(*Dir) { hasRun = true })

			switch {
			case hasRun == c.isRefused:
				t.Errorf("the task has run: %v, with the outcome %v %q", hasRun, out.Code, out.Text)
			case c.isRefused && !strings.Contains(out.Text, "-exclude run.sh"):
				t.Errorf("the refusal %q lacks the remedy", out.Text)
			case !c.isRefused && out.Cause.OrZero().ProjectPathFile != c.file:
				t.Errorf("the worker reports %+v, want the file %q", out.Cause, c.file)
			}
		})
	}
}

func TestTaskOfAListCannotRecreateTheUsualPath(t *testing.T) {
	task := &tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: filepath.Join(t.TempDir(), "p")}}, Shell: "make"}

	var usual string
	out := runUnmounted(t, &execution.Attempt{Task: task, SideBySide: true}, func(d *Dir) {
		usual = strings.Replace(d.Path(), stablepath.SideSuffix+"-1", "-1", 1)
		if err := os.MkdirAll(usual, 0o700); err == nil {
			t.Errorf("a task at %s could create %s", d.Path(), usual)
		}
	})

	if err := os.MkdirAll(usual, 0o700); out.Code != tasks.OK || err != nil {
		t.Errorf("after the outcome %v %q, the usual path is still blocked: %v", out.Code, out.Text, err)
	}
}
