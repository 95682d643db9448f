package programs

import (
	"slices"

	"github.com/scagent/scagent/tasks/syntax/shell"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// plainName matches a name for PATH, or an absolute path. A relative path names a file of the task.
var plainName = text.MustCompile(`^(\w[\w.+-]*|/[\w.+/-]+)$`)

// InLine returns the programs that a line for sh calls by plain words, each once. In doubt it omits a word, see shell.Programs.
func InLine(line string) []string { return slices.DeleteFunc(commandWords(line), isScript) }

// commandWords is InLine with the relative paths.
func commandWords(line string) []string {
	return slices.DeleteFunc(shell.Programs(line), func(word string) bool { return !plainName.MatchString(word) && !isScript(word) })
}
