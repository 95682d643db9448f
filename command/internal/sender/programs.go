package sender

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
)

// ExpectPrograms makes t prefer workers that have the programs which its shell line or script uses.
// It considers only programs that exist on this host, because other words could be anything, such
// as builtins of another shell.
func (s *Sender) ExpectPrograms(t *tasks.Task, line string) {
	if runtime.GOOS == "windows" { // a line from Windows is not in the language of sh
		return
	}

	names := slices.DeleteFunc(programs.NeededBy(t, line, filepath.FromSlash), func(name string) bool {
		_, err := exec.LookPath(name)
		return err != nil
	})
	if len(names) > 0 && mayAskAboutPrograms(t) {
		programs.Expect(t, names)
	}
}

// ChooseShell marks t to run in bash if its shell line needs that, or warns if bash can't be used.
// line is t.Shell without its inputs.
func (s *Sender) ChooseShell(t *tasks.Task, line string) {
	hasOwnShell := line != "" && t.Interpreter != ""
	if hasOwnShell || runtime.GOOS == "windows" {
		return
	}

	if misread := programs.RecordBashSyntax(t, line); misread != "" {
		s.Env.Warn("%s needs bash, but the command runs in sh, because bash's echo wouldn't expand its backslashes; "+
			"hint: use printf instead of echo, or choose the shell with -interpreter", misread)
	}
}

// AvoidWindows makes t avoid Windows workers as long as others match, if cmd.exe would misread one
// of its shell lines.
func (s *Sender) AvoidWindows(t *tasks.Task, line string) {
	if runtime.GOOS == "windows" {
		return
	}

	marked := *t
	programs.MarkUnixLines(&marked, line)
	if programs.NeedsUnix(&marked) {
		t.Notes = marked.Notes
	}
}

// AskForBuilds makes the workers of a project report which builds of its programs they have.
func (s *Sender) AskForBuilds(t *tasks.Task) {
	if t.Project != nil && mayAskAboutPrograms(t) {
		programs.AskForBuilds(t)
	}
}

// mayAskAboutPrograms reports whether t can carry a request about its workers' programs. It must be
// a command without an image.
func mayAskAboutPrograms(t *tasks.Task) bool {
	return t.Kind == tasks.Command && t.Image == nil
}
