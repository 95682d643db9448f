package programs

import (
	"cmp"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// noBashSyntax is the value of taskmeta.BashSyntax for a command that doesn't need bash.
const noBashSyntax = "none"

// The values of taskmeta.NeedsUnix.
const (
	forShellLine = "shell" // t.Shell needs Unix, but a retry may replace it
	forOtherLine = "other"
)

// BashSyntax returns the constructs for which t.Shell needs bash.
func BashSyntax(t *tasks.Task) []string {
	switch recorded := t.Notes[taskmeta.BashSyntax]; {
	case t.Shell == "", t.Interpreter != "", recorded == noBashSyntax:
		return nil
	case recorded != "":
		return strings.Split(recorded, "\n")
	}
	return shell.BashSyntax(strings.ReplaceAll(t.Shell, tasks.SlotMark, "1"))
}

// RecordBashSyntax marks t to run with bash if its command uses bash syntax that workers don't
// detect themselves. line is t.Shell without its inputs. If switching to bash would change what
// echo prints, t keeps its shell, and the function returns the first construct that this shell
// would misread. It does not change other copies of t.
func RecordBashSyntax(t *tasks.Task, line string) (misread string) {
	line = strings.ReplaceAll(line, tasks.SlotMark, "1")
	if t.Interpreter != "" || t.Notes[taskmeta.BashSyntax] != "" || len(shell.BashSyntax(line)) > 0 {
		return ""
	}

	constructs := shell.RecordedBashSyntax(line, func(name string) bool {
		_, isSet := t.Env[name]
		_, isSecret := t.SecretEnv[name]
		return isSet || isSecret
	})
	switch {
	case len(constructs) == 0:
	case shell.EchoDiffersInBash(line):
		return constructs[0]
	default:
		t.Notes = t.Notes.With(taskmeta.BashSyntax, strings.Join(constructs, "\n"))
	}
	return ""
}

// KeepShell makes sure that t runs in the same shell as the command template from which it was
// made. constructs lists the bash syntax in the template. It is recorded only if an input would
// change the choice of shell, as the input -e does in "echo {}". KeepShell does not change other
// copies of t.
func KeepShell(t *tasks.Task, constructs []string) {
	if looksLikeBash := len(BashSyntax(t)) > 0; looksLikeBash != (len(constructs) > 0) {
		t.Notes = t.Notes.With(taskmeta.BashSyntax, cmp.Or(strings.Join(constructs, "\n"), noBashSyntax))
	}
}

// NeedsBash reports whether any shell command of t needs bash, including its setup and its -pre and
// -post commands.
func NeedsBash(t *tasks.Task) bool {
	isOfBash := func(line string) bool { return len(shell.BashSyntax(line)) > 0 }
	return len(BashSyntax(t)) > 0 || slices.ContainsFunc(otherLines(t), isOfBash)
}

// MarkUnixLines records whether Windows' cmd.exe would misread any shell command of t, a task that
// was written on Unix. line is t.Shell without its inputs. It does not change other copies of t.
func MarkUnixLines(t *tasks.Task, line string) {
	switch {
	case slices.ContainsFunc(otherLines(t), shell.NeedsUnix):
		t.Notes = t.Notes.With(taskmeta.NeedsUnix, forOtherLine)
	case t.Interpreter == "" && shell.NeedsUnix(line):
		t.Notes = t.Notes.With(taskmeta.NeedsUnix, forShellLine)
	}
}

// NeedsUnix reports whether t still contains a command that MarkUnixLines found to need a Unix
// shell.
func NeedsUnix(t *tasks.Task) bool {
	reason := t.Notes[taskmeta.NeedsUnix]
	return reason == forOtherLine || reason == forShellLine && t.Shell != ""
}

// LineOfStep returns the shell command of a -pre or -post step, which submitters send as "sh -c
// COMMAND". It returns "" if argv has another form.
func LineOfStep(argv []string) string {
	if len(argv) == 3 && argv[0] == "sh" && argv[1] == "-c" {
		return argv[2]
	}
	return ""
}

// otherLines returns the shell commands of t's setup and of its -pre and -post steps.
func otherLines(t *tasks.Task) (lines []string) {
	if t.Setup != nil {
		lines = append(lines, t.Setup.Line)
	}
	for _, argv := range slices.Concat(t.Pre, t.Post) {
		lines = append(lines, LineOfStep(argv))
	}
	return lines
}
