package master

import (
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// programOf returns the name of the program, script, repository or function that t runs. The breaker
// compares the failures of tasks with the same name, and messages for people show it.
func programOf(t *tasks.Task) string {
	switch t.Kind {
	case tasks.Command:
		if t.Shell != "" {
			return programIn(strings.Fields(t.Shell[:min(len(t.Shell), 256)]))
		}
		if t.Entrypoint && t.Image != nil { // Argv may have only arguments
			return t.Image.Name
		}
		return programIn(t.Argv)
	case tasks.Git:
		return t.URL
	case tasks.Python, tasks.Node:
		return t.Line()
	case tasks.JS:
		line, _, _ := strings.Cut(strings.TrimSpace(t.Source), "\n")
		return line[:min(len(line), 40)]
	}
	return t.Name
}

// programIn returns the program in the words of a command. For an interpreter it includes the script,
// since scripts fail for reasons of their own.
func programIn(words []string) string {
	for len(words) > 0 && strings.Contains(words[0], "=") { // variables before the command of a shell line
		words = words[1:]
	}
	if len(words) == 0 {
		return ""
	}

	name := path.Base(words[0])
	if !slices.Contains(interpreters, strings.TrimRight(name, "0123456789.")) {
		return words[0]
	}

	for i, w := range words[1:] {
		if w == "-c" && len(words) > i+2 && strings.HasSuffix(name, "sh") {
			return programIn(strings.Fields(words[i+2]))
		}
		if !strings.HasPrefix(w, "-") {
			return words[0] + " " + w
		}
	}
	return words[0]
}

// interpreters lists common interpreters, and commands that run another command, without version
// numbers.
var interpreters = []string{"sh", "bash", "dash", "zsh", "env", "python", "perl", "ruby", "node", "php", "java", "Rscript", "lua", "sudo", "nice", "time"}
