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

// packEach is a program that makes NAME.gz of each input NAME.
func packEach(_ context.Context, a *execution.Attempt) tasks.Outcome {
	var o tasks.Outcome
	for _, in := range a.Task.Inputs {
		o.Outputs = append(o.Outputs, tasks.OutputFile{Name: in.Name + ".gz", Mode: 0o644, Content: in.Content})
	}
	return o
}

func TestEachInputOfGroupHasItsFiles(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, packEach)

	for _, flags := range []string{
		"-in {} -out {}.gz",
		"-in {}:{/} -out {/}.gz:{}.gz",
		"-in {.}.txt -out {}.gz",
		"-in {1} -in {2} -out {1}.gz -out {2}.gz",
	} {
		t.Run(flags, func(t *testing.T) {
			cmdtest.EnterDir(t, "d/a b.txt", "e/b.txt", "c.txt")

			args := strings.Fields("map -addr " + addr + " -N 2 " + flags + " gzip {} :::")
			cmdtest.NewConsole("").Want(t, append(args, "d/a b.txt", "e/b.txt", "c.txt"), 0, "", "")

			cmdtest.WantFiles(t, map[string]string{"d/a b.txt.gz": "d/a b.txt", "e/b.txt.gz": "e/b.txt", "c.txt.gz": "c.txt"})
		})
	}
}

func TestStdinOfSeveralValuesIsRejected(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, packEach)
	cmdtest.EnterDir(t, "a", "b")

	con := cmdtest.NewConsole("")
	status := command.Run(&con.Env, strings.Fields("map -addr "+addr+" -N 2 -stdin {} cat ::: a b"))

	if status != 125 {
		t.Errorf("status = %d, want 125", status)
	}
	cmdtest.WantMessage(t, con.Err.String(), "-stdin takes one file")
}
