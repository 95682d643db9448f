//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestMapPatternsOfIn(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		for _, in := range a.Task.Inputs {
			a.Stdout.Write([]byte(in.Name + " "))
		}
		return tasks.Outcome{}
	})
	cmdtest.EnterDir(t, "a.1", "a.2", "b.1", "d/[a]/x", "d/[a]/y", "d/a/z", "all")
	for _, c := range []struct{ args, want string }{
		{"-in {}.* x ::: a b", "a.1 a.2 b.1 "},
		{"-in a.* x ::: a b", "a.1 a.2 a.1 a.2 "},
		{"-in {}/* x ::: d/[a]", "d/[a]/x d/[a]/y "},
		{"-in {}/*:in x ::: d/[a] d/a", "in/x in/y in "},
	} {
		con := cmdtest.NewConsole("")
		if command.Run(&con.Env, append([]string{"map", "-k", "-addr", addr}, strings.Fields(c.args)...)); con.Out.String() != c.want {
			t.Errorf("map %s sends %q, want %q; stderr %s", c.args, con.Out.String(), c.want, &con.Err)
		}
	}
	con := cmdtest.NewConsole("")
	status := command.Run(&con.Env, []string{"map", "-addr", addr, "-in", "{}.*", "x", ":::", "c"})
	said, _, _ := strings.Cut(con.Err.String(), "scagent: hint: ") // the hints name the job
	const want = "scagent: error: 1 task failed (input \"c\"): -in: no local file matches c.*\n"
	if status != 1 || con.Out.String() != "" || said != want {
		t.Errorf("map = %d, %q, %q; want 1 and %q", status, &con.Out, &con.Err, want)
	}
}

// The shell replaces a pattern without quotes by the names of the files.
func TestAdviceForPatternWithoutQuotes(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Code: tasks.NotFound, Exit: 127, Text: "no such program"}
	})
	cmdtest.EnterDir(t, "d/a", "d/b")
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-on", "w1", "-in", "d/a", "d/b", "--", "cat", "a"}, 127, "",
		"scagent: error: w1: exit 127: no such program\nscagent: note: the local file d/b was treated as the command\nscagent: hint: to upload several files, quote the pattern: -in 'd/*'\n")
}
