package environment

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
)

func writeFiles(t *testing.T, dir string, files map[string]string) {
	for name, text := range files {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTaskSeesOnlyTheSubmittersWorkTree(t *testing.T) {
	tree := t.TempDir() + "/repo"
	checkout := map[string]string{
		".git/HEAD": "", "data": "data", "sub/old": "",
		"tools/bin/tool": "#!/bin/sh\ncat $(dirname $0)/../text", "tools/text": "tool",
	}
	writeFiles(t, tree, checkout)

	task := tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: tree + "/sub"}}, Setup: &tasks.Setup{Line: "cat ../data >seen; true"}}
	task.Env = map[string]string{"PATH": tree + "/tools/bin:" + os.Getenv("PATH")}
	task.Shell = "cat seen ../data; tool; touch ../new || echo ' read-only'"
	outside.SetWorkTree(&task, tree)

	if got, out := runInProject(t, t.TempDir(), task); got != "datadatatool" {
		t.Errorf("with the very directory, the task prints %q and ends with %+v", got, out)
	}

	if err := os.Rename(tree, tree+".mine"); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, tree, checkout)

	os.Mkdir(tree+"/state", 0o755)
	work, stop := startProjects(t, tree+"/state")
	defer stop()

	// This caches a setup that has read the worker's checkout.
	unaware := task
	outside.SetWorkTree(&unaware, "")
	unaware.Shell = "cat seen"
	if got, out := runOn(t, work, unaware); got != "data" {
		t.Errorf("without a work tree, the task prints %q and ends with %+v", got, out)
	}

	if got, out := runOn(t, work, task); got != "tool read-only" {
		t.Errorf("with another checkout, the task prints %q and ends with %+v", got, out)
	}
}

func TestSkippedEnvironmentStaysVisibleInTheProject(t *testing.T) {
	top := t.TempDir()
	writeFiles(t, top, map[string]string{".venv/bin/tool": "#!/bin/sh\necho $VIRTUAL_ENV"})

	task := tasks.Task{Added: tasks.Added{Project: &tasks.Project{Path: top}}, Shell: "tool"}
	env := outside.Environment{Dir: top + "/.venv", InProject: ".venv"}
	if err := env.Describe(task.Project); err != nil {
		t.Fatal(err)
	}
	outside.SetEnvironments(&task, []outside.Environment{env})

	if got, out := runInProject(t, t.TempDir(), task); got != env.Dir {
		t.Errorf("the task prints %q and ends with %+v", got, out)
	}
}
