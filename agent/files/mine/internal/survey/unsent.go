package survey

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// If a variable isn't set in a task, the program never looks for the path in it, so no worker can
// report that path as missing. This file detects the case locally instead, by searching the
// program's file for the variable's name.

const (
	maxSearchedBytes = 64 << 20
	minSearchedName  = 4 // a shorter name occurs by chance in any large file
)

// UnsentVariable is an environment variable that points into the user's home directory and isn't
// passed to tasks.
type UnsentVariable struct {
	Name string
	File string // the variable's value, if that is a single regular file
}

// UnsentVariables returns the variables that tasks won't get but that the given commands may read,
// because their files contain the variable's name. Each command is a path, or a name to look up in
// PATH.
func (s *Survey) UnsentVariables(commands []string) (found []UnsentVariable) {
	c := s.choice
	names := s.unsentPathVariables()
	if len(names) == 0 {
		return nil
	}

	isRead := map[string]bool{}
	for _, command := range commands {
		program := c.readProgram(command)
		for _, name := range names {
			isRead[name] = isRead[name] || containsWord(program, name)
		}
	}

	for _, name := range names {
		if !isRead[name] {
			continue
		}

		v := UnsentVariable{Name: name}
		if info, err := os.Stat(c.Env[name]); err == nil && info.Mode().IsRegular() {
			v.File = c.Env[name]
		}
		found = append(found, v)
	}
	return found
}

// unsentPathVariables returns the variables that tasks won't get, and that point to a path in the
// home directory which can be suggested to the user.
func (s *Survey) unsentPathVariables() (names []string) {
	c := s.choice
	judge := NewJudge(func(name string) string { return c.Env[name] }, slices.Concat(c.Exclude, c.Private))
	isAdvisable := func(path string) bool {
		real := realPath(path)
		return real != "" && filename.Within(real, c.home) && judge.Of(filepath.Clean(path)) == Advisable
	}

	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		if len(name) < minSearchedName || isOwnVariable(name) || traceName.MatchString(name) {
			continue
		}

		isSent := slices.Contains(s.Env, name+"="+c.Env[name])
		if !isSent && slices.ContainsFunc(pathsIn(c.Env[name]), isAdvisable) {
			names = append(names, name)
		}
	}
	return names
}

// readProgram returns the contents of a command's file, or nil if it is missing, unreadable or too
// large.
func (c *choice) readProgram(command string) []byte {
	dirs := filepath.SplitList(c.Env["PATH"])
	if strings.Contains(command, "/") {
		dirs = []string{""}
	}

	for _, dir := range dirs {
		path := filepath.Join(dir, command)
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		if info.Size() > maxSearchedBytes {
			return nil
		}

		contents, _ := os.ReadFile(path)
		return contents
	}
	return nil
}

// containsWord reports whether text contains name, other than as part of a longer upper-case name.
// Lower-case letters may surround it, because Rust and Go store their strings without separators.
func containsWord(text []byte, name string) bool {
	continuesName := func(at int) bool {
		if at < 0 || at >= len(text) {
			return false
		}
		return text[at] == '_' || 'A' <= text[at] && text[at] <= 'Z'
	}

	for from := 0; ; from += len(name) {
		distance := bytes.Index(text[from:], []byte(name))
		if distance < 0 {
			return false
		}

		from += distance
		if !continuesName(from-1) && !continuesName(from+len(name)) {
			return true
		}
	}
}
