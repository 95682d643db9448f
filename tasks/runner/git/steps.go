package git

import (
	"cmp"
	"fmt"
	"path"
	"runtime"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/bashrun"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// The stages of Step.
const (
	stagePre  = "pre"
	stageCmd  = "cmd"
	stagePost = "post"
)

// commands runs the task's commands in the directory of the spec.
func (j *job) commands(s *process.Spec) tasks.Outcome {
	t := j.a.Task
	if _, own := t.Env["GIT_TERMINAL_PROMPT"]; !own {
		s.Env = append(s.Env, "GIT_TERMINAL_PROMPT=0") // nobody can answer
	}

	var sum tasks.Outcome
	for _, argv := range t.Pre {
		if out := j.step(&sum, s, stagePre, argv); out.Code != tasks.OK {
			return merge(out, &sum)
		}
	}

	out := j.step(&sum, s, stageCmd, s.Argv)
	for _, argv := range t.Post {
		if j.ctx.Err() != nil {
			break
		}
		if post := j.step(&sum, s, stagePost, argv); out.Code == tasks.OK {
			out = post
		}
	}
	return merge(out, &sum)
}

// step runs one command and adds its usage to sum. Only the task's command itself gets the
// standard input.
func (j *job) step(sum *tasks.Outcome, s *process.Spec, stage string, argv []string) tasks.Outcome {
	one := *s
	one.Argv = argv
	one.Door = process.DoorOf(j.ctx)
	if stage != stageCmd {
		one.Stdin = nil
		one.Argv = withOwnShell(runtime.GOOS, argv)
		one.ShellParts = nil
	}
	if stage != stageCmd && s.Terminal != nil {
		one.Terminal = nil
		one.Stdout = s.Stderr // the task's standard output is reserved for the terminal
	}

	misread := bashrun.Choose(j.ctx, j.a.Task, &one, j.bashSyntax(stage, argv))
	j.misread = cmp.Or(j.misread, misread)

	ex, err := process.Run(j.ctx, &one)
	out := ex.Outcome(j.ctx)
	step := tasks.Step{Stage: stage, Command: asTyped(argv), Exit: ex.Status, Signal: ex.Signal}
	if err != nil {
		out = process.Failure(j.ctx, err)
		step.Exit = max(out.Exit, 126) // not 0, because it has not succeeded
	}

	if !ex.NotStarted {
		sum.Steps = append(sum.Steps, step)
	}
	sum.User += ex.User
	sum.System += ex.System
	sum.MaxRSS = max(sum.MaxRSS, ex.MaxRSS)
	sum.Cost = process.CostOfPeak(max(sum.Cost.OrZero().MemoryBytes, ex.PeakBytes))
	sum.StdoutBytes += ex.StdoutBytes
	sum.StderrBytes += ex.StderrBytes

	if stage != stageCmd && out.Text != "" && ex.Stopped == 0 {
		out.Text = fmt.Sprintf("%s %.100q: %s", stage, step.Command, out.Text)
	}
	return out
}

// bashSyntax returns the constructs for which a step needs bash.
func (j *job) bashSyntax(stage string, argv []string) []string {
	if stage == stageCmd {
		return programs.BashSyntax(j.a.Task)
	}
	return shell.BashSyntax(programs.LineOfStep(argv))
}

// merge returns the outcome of the attempt. It has the result of one command, out, and the steps
// and the usage of all commands from sum.
func merge(out tasks.Outcome, sum *tasks.Outcome) tasks.Outcome {
	if out.Fault == tasks.FaultStart && len(sum.Steps) > 1 { // other commands ran
		out.Fault = tasks.FaultWorker
		if out.Code == tasks.Busy {
			out.Code = tasks.Internal
		}
	}

	sum.Code = out.Code
	sum.Exit = out.Exit
	sum.Signal = out.Signal
	sum.Text = out.Text
	sum.Cause = out.Cause
	sum.Fault = out.Fault
	return *sum
}

// withOwnShell adapts a pre or post command to the operating system goos. Submitters send -pre and
// -post as "sh -c COMMAND", which becomes "cmd /C COMMAND" on Windows.
func withOwnShell(goos string, argv []string) []string {
	isLine := len(argv) == 3 && argv[0] == "sh" && argv[1] == "-c"
	if goos == "windows" && isLine {
		return []string{"cmd", "/C", argv[2]}
	}
	return argv
}

// asTyped returns a command as a user would type it: a shell line as it is, other commands
// with quotes where the shell needs them.
func asTyped(argv []string) string {
	if len(argv) == 3 && argv[1] == "-c" && path.Base(argv[0]) == "sh" {
		return argv[2]
	}
	if len(argv) == 3 && argv[1] == "/C" && argv[0] == "cmd" {
		return argv[2]
	}

	words := make([]string, len(argv))
	for i, w := range argv {
		words[i] = tasks.QuoteWord(w)
	}
	return strings.Join(words, " ")
}
