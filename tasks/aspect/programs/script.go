package programs

import (
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// Needed returns the programs that the shell command line calls, and the interpreters of the
// scripts that it calls by relative paths. locate returns the file for a relative path, or "".
//
// If line is empty and argv runs a script, Needed returns only an interpreter that the script's #!
// line looks up with env. Any other missing program would make the start fail anyway.
func Needed(line string, argv []string, locate func(script string) string) (names []string) {
	if line == "" && len(argv) > 0 && isScript(argv[0]) {
		if name := interpreterOf(locate(argv[0])); name != "" && !path.IsAbs(name) {
			return []string{name}
		}
	}

	for _, name := range commandWords(line) {
		if isScript(name) {
			name = interpreterOf(locate(name))
		}
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// isScript reports whether a word is a plain relative path, which names a file of the task.
func isScript(word string) bool {
	return strings.Index(word, "/") > 0 && plainName.MatchString("/"+word)
}

// interpreterOf returns the program in the #! line of a file or, if that is env, the program that
// env starts. It returns "" when in doubt.
func interpreterOf(file string) string {
	program, isCertain := shebang.Read(file).Program()
	if !isCertain || !plainName.MatchString(program) {
		return ""
	}
	return program
}
