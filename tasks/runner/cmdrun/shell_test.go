//go:build linux

package cmdrun_test

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestOnlyLineOfBashRunsInBash(t *testing.T) {
	suite.Needs(t, "bash")

	for line, want := range map[string]string{
		"echo ${0##*/} {1..2} &>log; cat log": "bash 1 2\n",
		"echo $0":                             "/bin/sh\n",
	} {
		f := newFixture(t, workdir.Config{}, tasks.Task{Shell: line})
		if out := f.run(t.Context()); f.out.String() != want || out.Cause.OrZero().BashSyntax != "" {
			t.Errorf("%q prints %q with the cause %+v, want %q", line, f.out.String(), out.Cause, want)
		}
	}
}

func TestInterpreterChoosesTheShell(t *testing.T) {
	suite.Needs(t, "bash")

	for shell, line := range map[string]string{"bash": "echo $0", "/bin/sh": "echo $0; exit; echo {1..2}"} {
		f := newFixture(t, workdir.Config{}, tasks.Task{Shell: line, Interpreter: shell})
		if out := f.run(t.Context()); f.out.String() != shell+"\n" || out.Cause.OrZero().BashSyntax != "" {
			t.Errorf("%s prints %q with the cause %+v", shell, f.out.String(), out.Cause)
		}
	}
}
