package submit

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// The hints of hint.go follow the failure of a task. Nobody watches a job of -at or -every fail, so its hints come with
// the submission. They rest on the command line alone, and so the job is accepted all the same.

// CommandWords is a command as hints examine it. The fields are as the arguments of hinter.say.
type CommandWords struct {
	Words, Typed []string
	How          func(i int) string
	Outputs      []string // patterns of the files that the command makes
}

// GetsEarlyHint reports whether the job is a command or a file that starts at a later time.
func (o *Options) GetsEarlyHint() bool {
	timed := o.at != "" || o.every != ""
	return timed && !o.CallsFunction() && o.git == ""
}

// sayEarlyHint prints the hint for a job of submit, if there is one.
func (s *Sender) sayEarlyHint(o *Options) {
	if !o.GetsEarlyHint() {
		return
	}

	c := &CommandWords{Words: o.Operands, Typed: o.Operands, Outputs: slices.Concat(o.Outputs, o.Temp)}
	if o.Shell != "" {
		c.Words = shellwords.Split(o.Shell)
	}
	if o.Shell != "" || o.file != "" {
		c.Typed = nil
	}
	c.How = func(i int) string { return HowToSend(c.Words[i]) }

	if hint := o.EarlyHint(c); hint != "" {
		s.Env.Inform("%s", hint)
	}
}

// EarlyHint returns advice about the first likely mistake in a command, or "".
func (o *Options) EarlyHint(c *CommandWords) string {
	namesProgram := o.file == "" && !o.image.entrypoint
	if namesProgram && len(o.Operands) > 0 && !o.hasProgram() {
		notFound := &api.TaskStatus{Kind: tasks.Command, Reason: tasks.NotFound}
		if hint := ShellHint(o, notFound); hint != "" {
			return hint
		}
	}

	for i, w := range c.Words {
		name := printable.Text(tasks.Shorten(w, 200))
		isProgram := i == 0 && namesProgram
		switch {
		case isProgram && strings.Contains(w, "/") && o.staysHere(w):
			return fmt.Sprintf("%s is a file here, and is not sent to the worker; %s", name, c.How(i))
		case !isProgram && !c.isWritten(i) && o.staysHere(w):
			return fmt.Sprintf("%s is a file here, and is not sent to the worker; if the command reads it, %s", name, c.How(i))
		case c.isPattern(i):
			return fmt.Sprintf("no shell will expand %s; %s", printable.Text(tasks.Shorten(c.Typed[i], 200)), asShellLine(c.Typed, i))
		}
	}
	return ""
}

// hasProgram reports whether the first operand is the path of a file that the worker is likely to have.
func (o *Options) hasProgram() bool {
	program := o.Operands[0]
	_, err := os.Stat(program)
	return err == nil && (filename.IsAbsSomewhere(program) || o.Setup.Line != "" || o.sends(program))
}

// staysHere reports whether a word is the relative path of a local file that the work directory of the task will lack.
func (o *Options) staysHere(word string) bool {
	mayBeThere := filename.IsAbsSomewhere(word) || o.dir != "" || o.Setup.Line != "" || len(o.JobInputs) > 0 || o.sends(word)
	name := path.Base(filepath.ToSlash(word))
	if mayBeThere || name == "." || name == ".." {
		return false
	}

	st, err := os.Stat(word)
	return err == nil && (st.IsDir() || st.Mode().IsRegular())
}

// sends reports whether -in or -setup-in sends a file, a directory above it, or a file below it.
func (o *Options) sends(file string) bool {
	return slices.ContainsFunc(o.SentFiles(), func(in transfer.InputFile) bool { return covers(in, file) })
}

// covers reports whether in is a file, a directory above it, or a file below it.
func covers(in transfer.InputFile, file string) bool {
	name := path.Clean(filepath.ToSlash(file))
	return in.Name == "." || in.Name == name || strings.HasPrefix(name, in.Name+"/") || strings.HasPrefix(in.Name, name+"/")
}

// isWritten reports whether a word names a result. A local file of that name stems from an earlier run.
func (c *CommandWords) isWritten(i int) bool {
	if i > 0 && strings.HasSuffix(c.Words[i-1], ">") {
		return true
	}
	name := path.Clean(c.Words[i])
	return slices.ContainsFunc(c.Outputs, func(pattern string) bool { return tree.Matches(pattern, name) })
}

// isPattern reports whether a word looks like a pattern for a shell, and not like a script or a URL.
func (c *CommandWords) isPattern(i int) bool {
	if i >= len(c.Typed) {
		return false
	}
	word := c.Typed[i]
	isScript := strings.ContainsAny(word, " \t\n") || i > 0 && c.Typed[i-1] == "-c"
	return forShell.MatchString(word) && !isScript && !strings.Contains(word, "://")
}
