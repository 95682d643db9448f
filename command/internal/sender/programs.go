package sender

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/programs"
	"github.com/scagent/scagent/tasks/store/release"
)

// ExpectPrograms makes t prefer workers with those programs of a shell line or a script that this host has. Other words
// may be anything, such as builtins of another shell.
func (s *Sender) ExpectPrograms(t *tasks.Task, line string) {
	if runtime.GOOS == "windows" { // a line from Windows is not in the language of sh
		return
	}

	names := slices.DeleteFunc(programs.NeededBy(t, line, filepath.FromSlash), func(name string) bool {
		_, err := exec.LookPath(name)
		return err != nil
	})
	if len(names) > 0 && s.mayAskAboutPrograms(t) {
		programs.Expect(t, names)
	}
}

// ChooseShell records that the line of t needs bash, or warns that it cannot have it. line is t.Shell without its inputs.
// It returns an error if the agent is too old for the shell that t names.
func (s *Sender) ChooseShell(t *tasks.Task, line string) error {
	if line != "" && t.Interpreter != "" {
		return s.checkAgentHas(release.OwnShell)
	}
	if runtime.GOOS == "windows" {
		return nil
	}

	chosen := *t
	if misread := programs.RecordBashSyntax(&chosen, line); misread != "" {
		s.Env.Warn("%s needs bash, but the command runs in sh, because bash's echo wouldn't expand its backslashes; "+
			"hint: use printf instead of echo, or choose the shell with -interpreter", misread)
	}
	if len(chosen.Metadata) > len(t.Metadata) && s.AgentHas(release.ShellChoice) {
		t.Metadata = chosen.Metadata
	}
	return nil
}

// AvoidWindows keeps t from workers with Windows while others match, if cmd would misread one of its lines.
func (s *Sender) AvoidWindows(t *tasks.Task, line string) {
	if runtime.GOOS == "windows" {
		return
	}

	marked := *t
	programs.MarkUnixLines(&marked, line)
	if programs.NeedsUnix(&marked) && s.AgentHas(release.ShellChoice) { // an older agent would make the mark a part of its keys
		t.Metadata = marked.Metadata
	}
}

// AskForBuilds makes the workers of a project report which builds of its programs they have.
func (s *Sender) AskForBuilds(t *tasks.Task) {
	if t.Project != nil && s.mayAskAboutPrograms(t) {
		programs.AskForBuilds(t)
	}
}

// mayAskAboutPrograms is false for an older agent, which would make the request a part of the key of -reuse.
func (s *Sender) mayAskAboutPrograms(t *tasks.Task) bool {
	return t.Kind == tasks.Command && t.Image == nil && s.AgentHas(release.ProgramHints)
}
