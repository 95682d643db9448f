package hints

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/text"
)

var (
	// wrongFormat matches the errors that workers, shells and loaders print for a binary built for
	// another system. It includes syntax errors, because some shells read such a binary as a
	// script.
	wrongFormat = text.MustCompile(`(?i)exec format error|cannot execute binary|neither a program|invalid ELF header|file format not recognized|syntax error|: 1: .*not found`)

	// unusableVenv matches the ways in which a virtual environment fails without its Python.
	unusableVenv = text.MustCompile(`(?i)not found|no such (file|program)|bad interpreter|interpreter that it names|cannot execute|No module named|ImportError`)
)

// aboutMacFile returns advice if a task on a non-Mac worker failed because its project contains a
// macOS binary or virtual environment. Otherwise it returns "".
func (h *MissingFiles) aboutMacFile(stderr string, words []string, t *api.TaskStatus) string {
	if h.project == nil || h.SystemOf == nil {
		return ""
	}

	var name, remedy string
	messages := t.Error + "\n" + stderr
	if venv := h.failedMacVenv(messages, words); venv != "" {
		name, remedy = venv, "create it"
	} else {
		name, remedy = h.failedMacBinary(messages), "build it"
	}
	if name == "" {
		return ""
	}

	system := h.SystemOf(t.Worker)
	if system == "" || system == "darwin" {
		return ""
	}

	name = tasks.QuoteWord(phrase.Shorten(name, 200))
	return printable.Text(fmt.Sprintf("%s was built for macOS, but %s runs %s; hint: skip it with -exclude, and %s on the worker with -setup",
		name, t.Worker, system, remedy))
}

// failedMacBinary returns the name of a macOS binary in the project that messages report as having
// the wrong format, or "".
func (h *MissingFiles) failedMacBinary(messages string) string {
	for line := range strings.Lines(messages) {
		if !wrongFormat.MatchString(line) {
			continue
		}

		for _, file := range pathsIn(line) {
			if name, _ := projectdir.NameOf(h.project.Project, file); h.project.Sends(name) && isMacBinary(file) {
				return name
			}
		}
	}
	return ""
}

// failedMacVenv returns the name of a macOS virtual environment in the project that the task failed
// to use, or "".
func (h *MissingFiles) failedMacVenv(messages string, words []string) string {
	if !unusableVenv.MatchString(messages) && !wrongFormat.MatchString(messages) {
		return ""
	}

	p := h.project.Project
	var used []string
	for _, file := range slices.Concat(words, pathsIn(messages)) {
		if name, isInside := projectdir.NameOf(p, file); isInside {
			used = append(used, name)
		}
	}
	if blamesActiveVenv(messages, p) {
		used = append(used, p.Programs...)
	}

	for _, name := range used {
		for dir := name; dir != "."; dir = path.Dir(dir) {
			if h.project.Sends(dir+"/pyvenv.cfg") && isMacVenv(filepath.Join(p.Path, dir)) {
				return dir
			}
		}
	}
	return ""
}

// missingProgram matches a message about a program that could not start, and captures its name without a directory.
var missingProgram = text.MustCompile(`([^\s:/'"‘’]+)['’]?: (?:(?:command )?not found|no such program|No such file)`)

// blamesActiveVenv reports whether messages complain about a missing Python module, or about a
// program in one of the project's PATH directories. A module can go missing because the worker
// skips an activated environment's broken python link, and may run its own Python instead.
func blamesActiveVenv(messages string, p *tasks.Project) bool {
	if strings.Contains(messages, "No module named") {
		return true
	}

	match := missingProgram.FindStringSubmatch(messages)
	hasProgram := func(dir string) bool { return jobflags.Exists(filepath.Join(p.Path, dir, match[1])) }
	return match != nil && slices.ContainsFunc(p.Programs, hasProgram)
}

// pathsIn returns the words of messages that may be paths.
func pathsIn(messages string) (paths []string) {
	for _, word := range wordText().FindAllString(messages, -1) {
		paths = append(paths, inWorkDir.ReplaceAllString(word, ""))
	}
	return paths
}

// macPython matches the directories in which Python is installed on a Mac: by Homebrew, python.org
// or Xcode, or below a user's home.
var macPython = text.MustCompile(`^/(opt/homebrew|usr/local/Cellar|Library|Applications|Users)/`)

// isMacVenv reports whether dir is a virtual environment for macOS. That includes one whose Python
// isn't on this host, for example because it was copied from a Mac.
func isMacVenv(dir string) bool {
	if isMacBinary(filepath.Join(dir, "bin", "python")) {
		return true
	}

	config, _ := os.ReadFile(filepath.Join(dir, "pyvenv.cfg"))
	for line := range strings.Lines(string(config)) {
		if key, home, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "home" {
			return macPython.MatchString(strings.TrimSpace(home)) && !jobflags.Exists(strings.TrimSpace(home))
		}
	}
	return false
}

// isMacBinary reports whether file is a Mach-O binary. It follows symbolic links, because a virtual
// environment's python is a link.
func isMacBinary(file string) bool {
	head, _ := shebang.ReadHead(file)
	return shebang.IsMachO(head)
}
