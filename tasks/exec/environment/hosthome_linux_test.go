package environment_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
)

func runOnHost(t *testing.T, task tasks.Task) tasks.Outcome {
	r := newRig(t, func(cfg *environment.Config) { cfg.RunProgram = nil })
	work := r.cfg.Work
	work.Environments = r.Cache

	a := r.attempt("")
	task.Kind = tasks.Command
	a.Task = &task
	return cmdrun.New(work).Run(t.Context(), a)
}

func TestHostHomeIsRealForTaskButNotForSetup(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)

	out := runOnHost(t, tasks.Task{HostHome: true, Setup: &tasks.Setup{Line: "touch ~/by-setup"}, Shell: "touch ~/by-task"})
	if entries, _ := os.ReadDir(home); out.Code != tasks.OK || len(entries) != 1 || entries[0].Name() != "by-task" {
		t.Errorf("the outcome is %+v and the home contains %v, want only by-task", out, entries)
	}
}

func TestHostHomeFailsWithoutHome(t *testing.T) {
	t.Setenv("HOME", "/nonexistent")

	if out := runOnHost(t, tasks.Task{HostHome: true, Shell: "true"}); !strings.Contains(out.Text, "no home directory") {
		t.Errorf("the outcome is %+v, want a missing home", out)
	}
}

func TestFailureOfProgramInHomeIsNoted(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("PATH", home+":"+os.Getenv("PATH"))
	if err := os.WriteFile(filepath.Join(home, "tool"), []byte("#!/bin/sh\ntest -e ~/tool\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		task tasks.Task
		want string
	}{
		{tasks.Task{Argv: []string{"tool"}}, "tool"},
		{tasks.Task{Shell: "true && tool"}, "tool"},
		{tasks.Task{Argv: []string{"tool"}, HostHome: true}, ""},
		{tasks.Task{Argv: []string{"false"}}, ""},
	} {
		if got := runOnHost(t, c.task).Cause.OrZero().ProgramInHome; got != c.want {
			t.Errorf("%v %q: the program in the home is %q, want %q", c.task.Argv, c.task.Shell, got, c.want)
		}
	}
}
