package hints

import (
	"cmp"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ForCommandLine returns advice if a task's failure points to a mistake on the command line, and ""
// otherwise. For example, the first word may not be a program, an -in pattern may lack quotes, or a
// file that the setup needs may not have been uploaded.
func ForCommandLine(o *jobflags.Job, t *api.TaskStatus) string {
	if t.Reason == tasks.SetupFailed {
		return setupHint(o, t)
	}
	if t.Reason == tasks.Exit && t.Kind == tasks.Command {
		return aboutLateFlag(o)
	}
	if t.Reason != tasks.NotFound || t.Kind != tasks.Command {
		return ""
	}

	if advice, _ := o.Unquoted(); advice != "" {
		return advice
	}

	if len(o.Operands) != 1 || !strings.ContainsAny(o.Operands[0], " |;&<>") {
		return cmp.Or(aboutFirstWord(t.Cause.OrZero().Program), aboutHostName(o))
	}
	return "the whole command was treated as a program name; hint: run it in a shell with: -shell " + printable.Text(tasks.QuoteWord(o.Operands[0]))
}

// ownFlags are flags of scagent that other programs are unlikely to have.
var ownFlags = []string{"-on", "-where", "-except", "-detach"}

// aboutLateFlag returns advice for a failed command that received one of scagent's flags, as in "submit uptime -on n2".
func aboutLateFlag(o *jobflags.Job) string {
	i := slices.IndexFunc(o.Operands, func(word string) bool { return slices.Contains(ownFlags, word) })
	if i <= 0 || o.Operands[0] == "scagent" {
		return ""
	}
	return o.Operands[i] + " was passed to your command; hint: if it's meant for scagent, put it before the command"
}

// aboutHostName returns advice for a command that begins with a host, as it would for ssh.
func aboutHostName(o *jobflags.Job) string {
	if len(o.Operands) < 2 || canRun(o.Operands[0]) || !canRun(o.Operands[1]) {
		return ""
	}

	flag, hosts := "-on", o.Target.On
	if len(hosts) == 0 && len(o.Target.Except) > 0 { // as in "-except a b CMD"
		flag, hosts = "-except", o.Target.Except
	}

	name := printable.Text(tasks.QuoteWord(o.Operands[0]))
	list := printable.Text(tasks.QuoteWord(strings.Join(slices.Concat(hosts, o.Operands[:1]), ",")))
	return name + " was treated as the command; hint: if it's a host, use: " + flag + " " + list
}

const assignment = `^[A-Za-z_]\w*=`

var shellBuiltins = []string{".", "cd", "eval", "exec", "export", "set", "source", "ulimit", "umask"}

// aboutFirstWord returns advice if the program that a worker couldn't find is really a variable
// assignment, a shell builtin or a file in the current directory. Otherwise it returns "".
func aboutFirstWord(word string) string {
	shown := printable.Text(tasks.QuoteWord(word))
	switch {
	case regexp.MustCompile(assignment).MatchString(word):
		return "only a shell can set a variable before a command; hint: set it with: -env " + shown
	case slices.Contains(shellBuiltins, word):
		return shown + " is a shell builtin; hint: run it in a shell with: -shell 'LINE'"
	case !canRun(word) && canRun("./"+word):
		return "the current directory isn't on the PATH; hint: run the program as: ./" + shown
	}
	return ""
}

func canRun(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}
