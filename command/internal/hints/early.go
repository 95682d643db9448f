package hints

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// MissingFiles gives its hints after a task has failed. Nobody is watching when an -at or -every
// job fails, so the hints in this file are given at submission. They are guesses from the command
// line alone, so the job is still accepted.

// CommandWords describes a command for Early to examine. Words, Typed and How have the same meaning
// as the arguments of MissingFiles.Say.
type CommandWords struct {
	Words, Typed []string
	How          func(i int) string
	Outputs      []string // patterns for the files that the command creates
}

// ComesEarly reports whether hints should be given at submission, which is the case for a command
// or script that is scheduled with -at or -every.
func ComesEarly(o *jobflags.Job) bool {
	timed := o.At != "" || o.Every != ""
	return timed && !o.CallsFunction() && o.Git == ""
}

// Early returns advice about the first likely mistake in a command, or "".
func Early(o *jobflags.Job, c *CommandWords) string {
	namesProgram := o.Script == "" && !o.UsesEntrypoint()
	if namesProgram && len(o.Operands) > 0 && !hasProgram(o) {
		notFound := &api.TaskStatus{Kind: tasks.Command, Reason: tasks.NotFound}
		if hint := ForCommandLine(o, notFound); hint != "" {
			return hint
		}
	}

	for i, w := range c.Words {
		name := printable.Text(phrase.Shorten(w, 200))
		isProgram := i == 0 && namesProgram
		switch {
		case isProgram && strings.Contains(w, "/") && staysHere(o, w):
			return fmt.Sprintf("%s is a local file, and won't be uploaded to the worker; hint: %s", name, c.How(i))
		case !isProgram && !c.isWritten(i) && staysHere(o, w):
			return fmt.Sprintf("%s is a local file, and won't be uploaded to the worker; hint: if the command reads it, %s", name, c.How(i))
		case c.isPattern(i):
			return fmt.Sprintf("%s won't be expanded, because the command doesn't run in a shell; hint: %s", printable.Text(phrase.Shorten(c.Typed[i], 200)), asShellLine(c.Typed, i))
		}
	}
	return ""
}

// hasProgram reports whether the first operand is the path of a file that the worker is likely to have.
func hasProgram(o *jobflags.Job) bool {
	program := o.Operands[0]
	_, err := os.Stat(program)
	return err == nil && (filename.IsAbsSomewhere(program) || o.Setup.Line != "" || sends(o, program))
}

// staysHere reports whether word is the relative path of a local file that won't be in the task's
// work directory.
func staysHere(o *jobflags.Job, word string) bool {
	mayBeThere := filename.IsAbsSomewhere(word) || o.Dir != "" || o.Setup.Line != "" || len(o.JobInputs) > 0 || sends(o, word)
	name := path.Base(filepath.ToSlash(word))
	if mayBeThere || name == "." || name == ".." {
		return false
	}

	st, err := os.Stat(word)
	return err == nil && (st.IsDir() || st.Mode().IsRegular())
}

// sends reports whether -project, -in or -setup-in sends a file, a directory above it, or a file below it.
func sends(o *jobflags.Job, file string) bool {
	return o.HasProject() || slices.ContainsFunc(o.SentFiles(), func(in transfer.InputFile) bool { return covers(in, file) })
}

// covers reports whether an uploaded input is file itself, one of its parent directories, or a path
// below it.
func covers(in transfer.InputFile, file string) bool {
	name := path.Clean(filepath.ToSlash(file))
	return in.Name == "." || in.Name == name || strings.HasPrefix(name, in.Name+"/") || strings.HasPrefix(in.Name, name+"/")
}

// isWritten reports whether word i is a file that the command writes. A local file with that name
// is left over from an earlier run, and isn't an input.
func (c *CommandWords) isWritten(i int) bool {
	if i > 0 && strings.HasSuffix(c.Words[i-1], ">") {
		return true
	}
	name := path.Clean(c.Words[i])
	return slices.ContainsFunc(c.Outputs, func(pattern string) bool { return filetree.Matches(pattern, name) })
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
