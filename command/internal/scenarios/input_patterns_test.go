//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestMapPatternsOfIn(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *tasks.Attempt) tasks.Outcome {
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
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-in", "{}.*", "x", ":::", "c"}, 1, "", "scagent: input 1, \"c\": -in: no file here matches c.*\n")
}

// The shell replaces a pattern without quotes by the names of the files.
func TestAdviceForPatternWithoutQuotes(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *tasks.Attempt) tasks.Outcome {
		return tasks.Outcome{Code: tasks.NotFound, Exit: 127, Text: "no such program"}
	})
	cmdtest.EnterDir(t, "d/a", "d/b")
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-on", "w1", "-in", "d/a", "d/b", "--", "cat", "a"}, 127, "",
		"scagent: w1: exit 127: no such program\nscagent: d/b is a file here, and was taken as the command; to send several files, quote the pattern: -in 'd/*'\n")
}
