// Package bashrun runs a shell command with bash instead of sh if the command uses bash syntax and
// the host or the image provides bash.
//
// On macOS it also avoids the system's shells where it can, because they interpret commands
// differently from the shells on Linux.
package bashrun

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// usualBash is the path that is tried first, before bash is looked up in the task's PATH. Tests
// replace it.
var usualBash = "/bin/bash"

// maxAnswerBytes bounds the output of the shell that ask starts.
const maxAnswerBytes = 4096

// Choose selects the shell for the command in s. constructs lists the bash syntax that the command
// uses, as found by shell.BashSyntax. If there is any, s.Argv must end with sh, -c and the command,
// and Choose rewrites it to run bash. If bash isn't available, s is unchanged, and Choose returns
// the first construct that the default shell would misread.
//
// On macOS, a command without bash syntax runs with dash. If only the system's old bash is
// available, the result comes from shell.MisreadByBash3.
func Choose(ctx context.Context, t *tasks.Task, s *process.Spec, constructs []string) (misread string) {
	switch {
	case len(constructs) == 0:
		mac.preferDash(t, s)
		return ""
	case runtime.GOOS == "windows" && programs.NeedsUnix(t):
		return constructs[0]
	case runtime.GOOS == "windows": // the command may be meant for cmd.exe
		return ""
	}

	findBash := find
	if mac != nil {
		findBash = mac.findBash
	}

	bash, misread := findBash(ctx, s, constructs)
	if bash == "" {
		return misread
	}

	// Without --norc, bash reads ~/.bashrc if it seems to be started by sshd.
	entrypoint := s.Argv[:len(s.Argv)-len(process.Shell(""))]
	line := s.Argv[len(s.Argv)-1]
	s.Argv = slices.Concat(entrypoint, []string{bash, "--norc", "-c", line})
	return misread
}

func find(ctx context.Context, s *process.Spec, constructs []string) (bash, misread string) {
	if s.Box == nil || s.Box.Image == nil {
		if _, err := exec.LookPath(usualBash); err == nil {
			return usualBash, ""
		}
	}

	// Ask a shell, because only a process inside an image sees its layers, links and mounts
	// combined.
	script := fmt.Sprintf("command -v %s && exit\ncommand -v bash && exit\n", usualBash)
	for _, construct := range constructs {
		script += fmt.Sprintf("(eval %s) || { echo %s; exit; }\n", tasks.QuoteWord(shell.Probe(construct)), tasks.QuoteWord(construct))
	}

	answer, ok := ask(ctx, s, script)
	switch {
	case !ok:
		return "", constructs[0]
	case strings.HasSuffix(answer, "bash"):
		return answer, ""
	}
	return "", answer
}

// ask runs script with sh, in the same environment and image as s, and returns its output. ok
// reports whether the script succeeded.
func ask(ctx context.Context, s *process.Spec, script string) (answer string, ok bool) {
	var output strings.Builder

	question := *s
	question.Argv = process.Shell(script)
	question.Stdin = nil
	question.Stdout = &output
	question.Stderr = nil
	question.Terminal = nil
	question.Door = nil
	question.BeforeSignal = nil
	question.Limits.Output = maxAnswerBytes

	exit, err := process.Run(ctx, &question)
	if err != nil { // the task's command will report the same error
		return "", false
	}
	return strings.TrimSpace(output.String()), exit.Outcome(ctx).Code == tasks.OK
}

// Note records misread, the result of Choose, in the Cause of out. It does nothing if the command
// failed to start or was cancelled.
func Note(out *tasks.Outcome, misread string) {
	if misread == "" || out.Fault == tasks.FaultStart || out.Code == tasks.Cancelled {
		return
	}

	cause := out.Cause.OrZero()
	cause.BashSyntax = misread
	out.Cause = &cause
}
