package hints

import (
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// ForHome returns advice if a command for specific hosts uses ~ or $HOME, and "" otherwise. A task
// that uploads no files starts with an empty home directory, so the user almost certainly means the
// real one.
func ForHome(t *tasks.Task, line string) string {
	_, setsHome := t.Env["HOME"]
	choseHome := t.HostHome || t.OwnHome || setsHome
	hasFiles := len(t.Inputs)+len(t.JobInputs)+len(outputs.Collected(t)) > 0 || t.Tree != nil || t.Project != nil
	hasEnvironment := t.Setup != nil || t.URL != "" || t.Image != nil

	if choseHome || hasFiles || hasEnvironment || !shell.UsesHome(line) && !shell.UsesHome(scriptOf(t.Argv)) {
		return ""
	}
	return "on a worker, ~ and $HOME are the task's empty work directory; hint: to use the real home directory, add -host-home"
}

// scriptOf returns the script in a command such as sh -c SCRIPT, or "".
func scriptOf(argv []string) string {
	isShell := len(argv) > 2 && slices.Contains([]string{"sh", "bash", "dash", "zsh", "ksh"}, path.Base(argv[0]))
	if isShell && strings.HasPrefix(argv[1], "-") && strings.HasSuffix(argv[1], "c") {
		return argv[2]
	}
	return ""
}
