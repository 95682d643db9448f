package command

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// The hints of hint.go follow the failure of a task. Nobody watches a job of -at or -every fail, so its hints come with
// the submission. They rest on the command line alone, and so the job is accepted all the same.

// commandWords is a command as hints examine it. The fields are as the arguments of hinter.say.
type commandWords struct {
	words, typed []string
	how          func(i int) string
	outputs      []string // patterns of the files that the command makes
}

// getsEarlyHint reports whether the job is a command or a file that starts at a later time.
func (o *submitOptions) getsEarlyHint() bool {
	timed := o.at != "" || o.every != ""
	return timed && o.js == "" && o.function == "" && o.git == ""
}

// sayEarlyHint prints the hint for a job of submit, if there is one.
func (s *sender) sayEarlyHint(o *submitOptions) {
	if !o.getsEarlyHint() {
		return
	}

	c := &commandWords{words: o.operands, typed: o.operands, outputs: o.outputs}
	if o.shell != "" {
		c.words = splitWords(o.shell)
	}
	if o.shell != "" || o.file != "" {
		c.typed = nil
	}
	c.how = func(i int) string { return howToSend(c.words[i]) }

	if hint := o.earlyHint(c); hint != "" {
		s.env.inform("%s", hint)
	}
}

// sayEarlyHint prints the hint for a job of map, if there is one. first is its first input.
func (m *mapper) sayEarlyHint(first *openJob) {
	if !m.o.getsEarlyHint() {
		return
	}

	c := &commandWords{outputs: first.outputs}
	hasOwnFiles := len(m.o.each.files) > 0 || len(m.o.each.dir) > 0 || len(m.o.each.stdin) > 0
	if !hasOwnFiles {
		c.words, c.typed, c.how = m.hintWords(first)
	}

	if hint := m.o.earlyHint(c); hint != "" {
		m.env.inform("%s", hint)
	}
}

// earlyHint returns advice about the first likely mistake in a command, or "".
func (o *submitOptions) earlyHint(c *commandWords) string {
	if o.file == "" && len(o.operands) > 0 && !o.hasProgram() {
		notFound := &api.TaskStatus{Kind: tasks.Command, Reason: tasks.NotFound}
		if hint := shellHint(o, notFound); hint != "" {
			return hint
		}
	}

	for i, w := range c.words {
		name := clean(shorten(w, 200))
		isProgram := i == 0 && o.file == ""
		switch {
		case isProgram && strings.Contains(w, "/") && o.staysHere(w):
			return fmt.Sprintf("%s is a file here, and is not sent to the worker; %s", name, c.how(i))
		case !isProgram && !c.isWritten(i) && o.staysHere(w):
			return fmt.Sprintf("%s is a file here, and is not sent to the worker; if the command reads it, %s", name, c.how(i))
		case c.isPattern(i):
			return fmt.Sprintf("no shell will expand %s; %s", clean(shorten(c.typed[i], 200)), asShellLine(c.typed, i))
		}
	}
	return ""
}

// hasProgram reports whether the first operand is the path of a file that the worker is likely to have.
func (o *submitOptions) hasProgram() bool {
	program := o.operands[0]
	_, err := os.Stat(program)
	return err == nil && (isAbsolute(program) || o.sends(program))
}

// staysHere reports whether a word is the relative path of a local file that the work directory of the task will lack.
func (o *submitOptions) staysHere(word string) bool {
	mayBeThere := isAbsolute(word) || o.dir != "" || len(o.jobInputs) > 0 || o.sends(word)
	name := path.Base(filepath.ToSlash(word))
	if mayBeThere || name == "." || name == ".." {
		return false
	}

	st, err := os.Stat(word)
	return err == nil && (st.IsDir() || st.Mode().IsRegular())
}

// sends reports whether -in sends a file, a directory above it, or a file below it.
func (o *submitOptions) sends(file string) bool {
	name := path.Clean(filepath.ToSlash(file))
	return slices.ContainsFunc(o.inputs, func(in inputFile) bool {
		return in.name == "." || in.name == name || strings.HasPrefix(name, in.name+"/") || strings.HasPrefix(in.name, name+"/")
	})
}

// isWritten reports whether a word names a result. A local file of that name stems from an earlier run.
func (c *commandWords) isWritten(i int) bool {
	if i > 0 && strings.HasSuffix(c.words[i-1], ">") {
		return true
	}
	name := path.Clean(c.words[i])
	return slices.ContainsFunc(c.outputs, func(pattern string) bool { return tree.Matches(pattern, name) })
}

// isPattern reports whether a word looks like a pattern for a shell, and not like a script or a URL.
func (c *commandWords) isPattern(i int) bool {
	if i >= len(c.typed) {
		return false
	}
	word := c.typed[i]
	isScript := strings.ContainsAny(word, " \t\n") || i > 0 && c.typed[i-1] == "-c"
	return forShell.MatchString(word) && !isScript && !strings.Contains(word, "://")
}
