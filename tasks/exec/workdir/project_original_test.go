package workdir

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

func TestStoredPathIsNamedWhereWorkerCannotProtect(t *testing.T) {
	at := t.TempDir()
	acrossBorder := strings.Repeat("x", 2*searchBytes-3) + at

	for _, c := range []struct {
		name, path, text string
		wantsWarning     bool
	}{
		{"stored path", at, "DIR=" + at, true},
		{"in a large file", at, acrossBorder, true},
		{"no stored path", at, "DIR=.", false},
		{"another disk", filepath.Join(at, "missing"), filepath.Join(at, "missing"), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := &Config{Root: t.TempDir()}
			cfg.Projects = NewProjects(cfg.Root, nil, []string{at}) // no project covers a private path
			cfg.Projects.canProtect = func() bool { return false }

			task := &tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: c.path}}, Shell: "make"}
			task.Inputs = []tasks.Input{{Name: "build/cache", Content: tasks.Content{Inline: []byte(c.text)}}}
			a := &tasks.Attempt{Task: task, Keep: func(string) (tasks.Content, error) { return tasks.Content{}, nil }}

			out := Run(t.Context(), cfg, a, func(*Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{Code: tasks.OK} })

			why := out.Cause.OrZero().NoProjectPath
			warns := out.Cause.OrZero().ProjectPathFile == "build/cache" && out.Cause.ProjectPathExposed && strings.Contains(why, "can change your real files")
			if out.Code != tasks.OK || why == "" || warns != c.wantsWarning {
				t.Errorf("the outcome is %v %q with the reason %q; want a warning: %v", out.Code, out.Text, why, c.wantsWarning)
			}
		})
	}
}

func TestBuildDirectoryIsReportedWhereNoRealFilesAreAtStake(t *testing.T) {
	at := filepath.ToSlash(filepath.Join(t.TempDir(), "absent"))

	for name, want := range map[string]string{"out/debug/CMakeCache.txt": "out/debug/CMakeCache.txt", "main.o": ""} {
		cfg := &Config{Root: t.TempDir()}
		cfg.Projects = NewProjects(cfg.Root, nil, []string{at}) // no project covers a private path

		task := &tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: at}}, Shell: "make"}
		task.Inputs = []tasks.Input{{Name: name, Content: tasks.Content{Inline: []byte(at + "/src")}}}
		a := &tasks.Attempt{Task: task, Keep: func(string) (tasks.Content, error) { return tasks.Content{}, nil }}

		out := Run(t.Context(), cfg, a, func(*Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{Code: tasks.OK} })

		if got := out.Cause.OrZero(); got.ProjectPathFile != want || got.ProjectPathExposed {
			t.Errorf("with the path in %s, the worker reports %+v; want the file %q", name, got, want)
		}
	}
}
