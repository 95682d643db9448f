package shebang

import (
	"bytes"
	"path"
	"strings"
)

// Line is a #! line, split as the kernel splits it. If the file has Windows line endings, the last
// word therefore ends with a CR.
type Line struct {
	Interpreter string // empty if the file has no #! line
	Argument    string // the rest of the line
}

const blanks = " \t"

// Parse returns the #! line at the beginning of a file.
func Parse(head []byte) Line {
	rest, found := bytes.CutPrefix(firstLine(head), []byte("#!"))
	if !found {
		return Line{}
	}

	line := strings.Trim(string(rest), blanks)
	end := strings.IndexAny(line, blanks)
	if end < 0 {
		return Line{Interpreter: line}
	}
	return Line{Interpreter: line[:end], Argument: strings.TrimLeft(line[end:], blanks)}
}

// Read returns the #! line of a file, or the zero Line if it has none or can't be read.
func Read(file string) Line {
	head, _ := ReadHead(file)
	return Parse(head)
}

// Path returns the interpreter without a CR.
func (l Line) Path() string { return strings.TrimSpace(l.Interpreter) }

func (l Line) usesEnv() bool { return path.Base(l.Path()) == "env" }

// Command returns the command that runs the script, or nil if there is no #! line. It leaves out
// env if all that env would do is search PATH.
func (l Line) Command() []string {
	program := l.Path()
	argument := strings.TrimSpace(strings.ReplaceAll(l.Argument, "\t", " "))
	switch {
	case program == "":
		return nil
	case argument == "":
		return []string{program}
	case !l.usesEnv() || strings.ContainsAny(argument, `"'\$`):
		return []string{program, argument}
	}

	if words := l.envWords(); len(words) > 0 && !isForEnv(words[0]) {
		return words
	}
	return append([]string{program}, strings.Fields(argument)...)
}

// Program returns the interpreter, or the program that env starts. isCertain is false if env gets variables, or options
// other than a leading -S, because these may change the PATH or have arguments.
func (l Line) Program() (program string, isCertain bool) {
	if !l.usesEnv() {
		return l.Path(), true
	}

	for i, word := range l.envWords() {
		if !isForEnv(word) {
			return word, i == 0
		}
	}
	return "", false
}

// envWords returns the arguments of env, without a leading -S.
func (l Line) envWords() []string {
	words := strings.Fields(l.Argument)
	if len(words) > 0 && words[0] == "-S" {
		return words[1:]
	}
	return words
}

func isForEnv(word string) bool { return strings.HasPrefix(word, "-") || strings.Contains(word, "=") }
