package hints

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ForCommandLine returns advice if the user gave something else as the name of the program, or a pattern of
// -in without quotes, or has not sent a file that the setup needs; else it is empty.
func ForCommandLine(o *jobflags.Job, t *api.TaskStatus) string {
	if t.Reason == tasks.SetupFailed {
		return setupHint(o, t)
	}
	if t.Reason != tasks.NotFound || t.Kind != tasks.Command {
		return ""
	}

	if advice, _ := o.Unquoted(); advice != "" {
		return advice
	}

	if len(o.Operands) != 1 || !strings.ContainsAny(o.Operands[0], " |;&<>") {
		return aboutFirstWord(t.Cause.OrZero().Program)
	}
	return "this was taken as the name of one program; to run a shell line, use: -shell " + printable.Text(tasks.QuoteWord(o.Operands[0]))
}

const assignment = `^[A-Za-z_]\w*=`

var shellBuiltins = []string{".", "cd", "eval", "exec", "export", "set", "source", "ulimit", "umask"}

// aboutFirstWord returns advice if the word that a worker has not found is no program in the PATH of this host either.
func aboutFirstWord(word string) string {
	shown := printable.Text(tasks.QuoteWord(word))
	switch {
	case regexp.MustCompile(assignment).MatchString(word):
		return "only a shell sets a variable before a command; use: -env " + shown
	case slices.Contains(shellBuiltins, word):
		return shown + " is a command of the shell; to run a shell line, use: -shell 'LINE'"
	case !canRun(word) && canRun("./"+word):
		return "this directory is not in the PATH; write: ./" + shown
	}
	return ""
}

func canRun(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}
