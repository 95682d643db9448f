//go:build linux

package cmdrun_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

func TestLineWithMissingProgramRunsUnlessItMayBeDeclined(t *testing.T) {
	for _, mayDecline := range []bool{false, true} {
		task := tasks.Task{Shell: "echo ran; absent-tool | cat"}
		programs.Expect(&task, []string{"absent-tool", "cat"})

		f := newFixture(t, workdir.Config{}, task)
		f.attempt.MayDecline = mayDecline
		out := f.run(t.Context())

		if got := out.Cause.OrZero().MissingProgram; got != "absent-tool" {
			t.Errorf("MayDecline %t: the missing program is %q, want absent-tool", mayDecline, got)
		}
		if (out.Fault == tasks.FaultStart) != mayDecline || (f.out.String() == "") != mayDecline {
			t.Errorf("MayDecline %t: the outcome is %+v with the output %q", mayDecline, out, f.out.String())
		}
	}
}

func TestScriptWithoutItsInterpreterIsDeclined(t *testing.T) {
	for _, c := range []struct {
		task          tasks.Task
		first, lacked string
	}{
		{tasks.Task{Shell: "./run | cat"}, "#!/absent/tool -e", "/absent/tool"},
		{tasks.Task{Shell: "./run | cat"}, "#!/usr/bin/env -S absent-tool -e", "absent-tool"},
		{tasks.Task{Argv: []string{"./run"}}, "#!/usr/bin/env absent-tool", "absent-tool"},
		{tasks.Task{Shell: "./run || true"}, "#!/absent/tool", ""},
		{tasks.Task{Shell: "./run | cat"}, "#!/bin/sh", ""}, // a retry has replaced the script
	} {
		c.task.Inputs = []tasks.Input{{Name: "run", Mode: 0o755, Content: tasks.Content{Inline: []byte(c.first + "\n")}}}
		programs.Expect(&c.task, []string{"/absent/tool", "absent-tool"})

		f := newFixture(t, workdir.Config{}, c.task)
		f.attempt.MayDecline = true
		out := f.run(t.Context())

		if got := out.Cause.OrZero().MissingProgram; got != c.lacked || (out.Fault == tasks.FaultStart) != (got != "") {
			t.Errorf("%s with %s: the outcome is %+v for the lack of %q, want that of %q", c.task.Line(), c.first, out, got, c.lacked)
		}
	}
}

func TestProgramInPathOfTaskIsNotMissing(t *testing.T) {
	task := tasks.Task{
		Shell:  "own-tool",
		Env:    map[string]string{"PATH": "bin"},
		Inputs: []tasks.Input{{Name: "bin/own-tool", Mode: 0o755, Content: tasks.Content{Inline: []byte("#!/bin/sh\n")}}},
	}
	programs.Expect(&task, []string{"own-tool"})
	programs.AskForBuilds(&task)

	f := newFixture(t, workdir.Config{}, task)
	f.attempt.MayDecline = true
	if out := f.run(t.Context()); out.Code != tasks.OK || out.Cause != nil {
		t.Errorf("the outcome is %+v with the cause %+v, want a plain success", out, out.Cause)
	}
}

func TestProgramIsHashedAgainOnlyWhenItsFileChanges(t *testing.T) {
	dir := t.TempDir()
	task := tasks.Task{Argv: []string{"tool"}, Env: map[string]string{"PATH": dir}}
	programs.AskForBuilds(&task)
	f := newFixture(t, workdir.Config{}, task)

	buildOf := func(version string, modified int64) string {
		path := filepath.Join(dir, "tool")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n# "+version), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Unix(modified, 0)); err != nil {
			t.Fatal(err)
		}
		return f.run(t.Context()).Cause.OrZero().Builds
	}

	first := buildOf("1", 1000)
	if !strings.HasPrefix(first, "tool=") {
		t.Fatalf("the builds are %q, want that of tool", first)
	}
	if got := buildOf("2", 1000); got != first {
		t.Errorf("with the same size and time, the builds are %q; want the remembered %q", got, first)
	}
	if got := buildOf("2", 2000); got == first {
		t.Errorf("after a change, the builds are still %q", got)
	}
}

func TestProgramThatTheShellDidNotFindFailsTheTask(t *testing.T) {
	for line, want := range map[string]tasks.Code{
		"absent-tool | cat":                       tasks.NotFound,
		"absent-tool 2>&1 | cat; true":            tasks.NotFound,
		"absent-tool || true":                     tasks.OK,
		"false && absent-tool; true":              tasks.OK,
		"if absent-tool; then echo with; fi":      tasks.OK,
		"echo my-absent-tool: not found; exit 0;": tasks.OK,
	} {
		task := tasks.Task{Shell: line}
		programs.Expect(&task, []string{"absent-tool"})

		if out := newFixture(t, workdir.Config{}, task).run(t.Context()); out.Code != want || want == tasks.NotFound && out.Exit != 127 {
			t.Errorf("%s ends with %v and status %d, want %v", line, out.Code, out.Exit, want)
		}
	}
}

func TestUnsentInputCannotBeRead(t *testing.T) {
	for line, want := range map[string]tasks.Code{"cat": tasks.Exit, "echo": tasks.OK} {
		task := tasks.Task{Shell: line}
		programs.MarkUnsentInput(&task)

		if out := newFixture(t, workdir.Config{}, task).run(t.Context()); out.Code != want {
			t.Errorf("%s ends with %v, want %v", line, out.Code, want)
		}
	}
}
