package shebang

import (
	"bytes"
	"path"
	"strings"
)

// Line is a #! line as the kernel splits it. So the CR of a line from Windows is part of its last word.
type Line struct {
	Interpreter string // empty: the file has no such line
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

// Read returns the #! line of a file, if it can read one.
func Read(file string) Line {
	head, _ := ReadHead(file)
	return Parse(head)
}

// Path returns the interpreter without a CR.
func (l Line) Path() string { return strings.TrimSpace(l.Interpreter) }

func (l Line) usesEnv() bool { return path.Base(l.Path()) == "env" }

// Command returns the words that start the script, or nil. It omits an env that would only search the PATH.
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

// Program returns the interpreter, or the program that env starts. isCertain is false if env gets options or variables,
// which may have arguments or change the PATH.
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

// envWords returns the arguments of env without the option that splits them.
func (l Line) envWords() []string {
	words := strings.Fields(l.Argument)
	if len(words) > 0 && words[0] == "-S" {
		return words[1:]
	}
	return words
}

func isForEnv(word string) bool { return strings.HasPrefix(word, "-") || strings.Contains(word, "=") }
