package programs

import (
	"slices"

	"github.com/scagent/scagent/tasks/syntax/shell"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// plainName matches a name to be looked up in PATH, or an absolute path. It excludes relative
// paths, which refer to the task's own files.
var plainName = text.MustCompile(`^(\w[\w.+-]*|/[\w.+/-]+)$`)

// InLine returns the programs that a shell command calls by a literal name or an absolute path,
// without duplicates. Like shell.Programs, it omits a word when in doubt.
func InLine(line string) []string { return slices.DeleteFunc(commandWords(line), isScript) }

// commandWords returns the programs that a shell command calls, including scripts that it calls by
// a relative path.
func commandWords(line string) []string {
	return slices.DeleteFunc(shell.Programs(line), func(word string) bool { return !plainName.MatchString(word) && !isScript(word) })
}
