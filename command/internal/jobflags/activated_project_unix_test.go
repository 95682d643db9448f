//go:build unix

package jobflags

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
)

func TestCommandsThatRequireTheActivatedEnvironment(t *testing.T) {
	top, env, system := t.TempDir(), t.TempDir(), t.TempDir()
	t.Chdir(top)
	t.Setenv("PATH", system) // as after pyenv activate, the environment isn't in PATH

	for name, text := range map[string]string{
		env + "/bin/python3": "", env + "/bin/pytest": "", system + "/cargo": "", system + "/make": "",
		"test.sh": "#!/bin/sh\n", "tool": "#!/usr/bin/env python3\n", "fixed": "#!/usr/bin/python3\n", "app": "\x7fELF",
	} {
		os.MkdirAll(filepath.Dir(name), 0o755)
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	e := &cmdutil.Env{Getenv: func(name string) string { return map[string]string{"VIRTUAL_ENV": env}[name] }}

	const always, inPython, never = "always", "in a Python project", "never"
	cases := map[string]string{
		"pytest -x":                     always,
		env + "/bin/python3":            always,
		"timeout 60 nice -n 5 pytest":   always,
		"env A=1 python3 a.py":          always,
		"cargo build || pytest":         always,
		"./tool":                        always,
		"make test":                     inPython,
		"./test.sh":                     inPython,
		"bash test.sh":                  inPython,
		"bash -c {}":                    inPython,
		"cargo test pytest":             never,
		"timeout 60 cargo test pytest":  never,
		"cargo build && sh -c cargo":    never,
		"./app && ./fixed && echo done": never,
	}

	for _, kind := range []string{always, inPython} {
		for line, when := range cases {
			task := &tasks.Task{Kind: tasks.Command, Added: tasks.Added{Project: &tasks.Project{Path: top}}, Shell: line}
			if !strings.ContainsAny(line, "&|") {
				task.Shell, task.Argv = "", strings.Fields(line)
			}
			(&Job{}).UseActivatedEnvironment(e, task, nil, task.Shell)

			list := outside.EnvironmentsOf(task)
			if want := when == always || when == kind; len(list) != 1 || list[0].IsRequired != want {
				t.Errorf("%s gets %+v, but requires the environment %s", line, list, when)
			}
		}

		if err := os.WriteFile("pyproject.toml", nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
