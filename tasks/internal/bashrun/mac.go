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

// macShells says where to find replacements for the shells of macOS, whose /bin/sh and /bin/bash
// are both bash 3.2.
type macShells struct {
	dash     string
	bashDirs []string // where package managers put bash; not in a launchd daemon's PATH
}

// mac locates the replacement shells on macOS, and is nil on other systems. Tests replace it.
var mac = shellsOf(runtime.GOOS)

func shellsOf(goos string) *macShells {
	if goos != "darwin" {
		return nil
	}
	return &macShells{dash: "/bin/dash", bashDirs: []string{"/opt/homebrew/bin", "/usr/local/bin", "/opt/local/bin"}}
}

// preferDash makes s run its shell command with dash, which is the sh of most Linux workers. The sh
// of macOS prints the -n of "echo -n", and bash would not expand backslashes in echo. It does
// nothing if s doesn't run one of t's shell commands, if dash is missing, or if m is nil.
func (m *macShells) preferDash(t *tasks.Task, s *process.Spec) {
	if m == nil || !isLineOf(t, s.Argv) {
		return
	}

	if _, err := exec.LookPath(m.dash); err == nil {
		s.Argv = []string{m.dash, "-c", s.Argv[2]}
	}
}

// isLineOf reports whether argv runs t.Shell, or one of t's -pre or -post commands, in the default
// shell.
func isLineOf(t *tasks.Task, argv []string) bool {
	if t.Shell != "" && t.Interpreter == "" && slices.Equal(argv, process.Shell(t.Shell)) {
		return true
	}

	isArgv := func(step []string) bool { return slices.Equal(step, argv) }
	return programs.LineOfStep(argv) != "" && slices.ContainsFunc(slices.Concat(t.Pre, t.Post), isArgv)
}

// currentBashScript prints the path of the first bash of version 4 or later. It searches the
// directories that replace %s, and then PATH.
const currentBashScript = `IFS=:
set -f
for dir in %s $PATH; do
	case $dir in
	/*) [ -x "$dir/bash" ] && BASH_ENV= "$dir/bash" --norc -c '[ "${BASH_VERSINFO[0]}" -ge 4 ]' && printf %%s "$dir/bash" && exit
	esac
done
exit 1`

// findBash returns the path of a bash of version 4 or later. If there is none, it returns the
// system's bash and the first construct in the command that bash 3 would misread.
func (m *macShells) findBash(ctx context.Context, s *process.Spec, _ []string) (bash, misread string) {
	var dirs []string
	for _, dir := range m.bashDirs {
		dirs = append(dirs, tasks.QuoteWord(dir))
	}

	// Search as the task's user, who may be unable to run a bash that the agent can run.
	if current, ok := ask(ctx, s, fmt.Sprintf(currentBashScript, strings.Join(dirs, " "))); ok {
		return current, ""
	}
	return usualBash, shell.MisreadByBash3(s.Argv[len(s.Argv)-1])
}
