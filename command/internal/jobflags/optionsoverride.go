package jobflags

import (
	"flag"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
)

// repeatableFlags are the flags of submit and map for which the command line adds to the file of -options.
var repeatableFlags = []string{
	"a", "after", "after-any", "checkpoint", "discard", "env", "except", "exclude", "image-exclude", "image-in", "in", "limit", "mount", "need",
	"on", "out", "out-always", "out-temp", "post", "pre", "secret-env", "setup-in",
}

// alternatives are groups of flags that answer the same question. One of them on the command line replaces the others in the file.
// Other contradictions stay errors, because a task must not silently lose a part such as its image.
var alternatives = [][]string{
	// What to run. -git goes with -py and -node.
	{"shell", "file", "js", "func", "task", "py", "node"},
	{"shell", "file", "js", "func", "task", "git"},

	// Where
	{"on", "all", "where"},
	{"on", "one", "n"},

	// Which inputs
	{"a", "array", "pipe"},
	{"block", "N"},
	{"resume", "resume-failed"},

	// The form of the output
	{"json", "json-stream", "fold", "lb"},
	{"json-stream", "k", "lb"},
	{"json-stream", "group"},
}

// typedLine is a command line whose flags are not set yet.
type typedLine struct {
	values     map[string][]string // by flag
	chosen     map[string]bool     // the same flags, without switches that are false
	hasCommand bool
	hasInputs  bool // after ::: or ::::
}

// scanLine reads args without setting a flag. A line that asks for help is not valid.
func scanLine(f *cmdflag.Set, args []string) (line typedLine, isValid bool) {
	line = typedLine{values: map[string][]string{}, chosen: map[string]bool{}}
	hasUnknown := false

	operands, err := f.Scan(args, func(fl *flag.Flag, value string) error {
		if fl == nil {
			hasUnknown = true
			return nil
		}

		_, isSwitch := fl.Value.(*cmdflag.BoolValue)
		isOn, _ := strconv.ParseBool(value)
		line.chosen[fl.Name] = isOn || !isSwitch
		line.values[fl.Name] = append(line.values[fl.Name], value)
		return nil
	})

	beginsInputs := func(word string) bool { return strings.HasPrefix(word, ":::") }
	line.hasCommand = len(operands) > 0 && !beginsInputs(operands[0])
	line.hasInputs = slices.ContainsFunc(operands, beginsInputs)
	return line, err == nil && !hasUnknown
}

// overrides reports whether the line replaces a value that the file has for a flag.
func (l typedLine) overrides(name, value string) bool {
	if l.hasAlternativeTo(name) {
		return true
	}

	switch name {
	case "env":
		return l.setsVariable(variableOf(value)) || l.matchesVariable(variableOf(value))
	case "secret-env": // a pattern must not turn a secret into a plain variable
		return l.setsVariable(variableOf(value))
	case "a", "pre", "post": // an equal value counts twice
		return false
	}

	if slices.Contains(repeatableFlags, name) {
		return slices.Contains(l.values[name], value)
	}
	return len(l.values[name]) > 0
}

func (l typedLine) hasAlternativeTo(name string) bool {
	takesNoOperands := name == "shell" || name == "task"
	isSource := name == "a" || name == "array"
	if takesNoOperands && l.hasCommand || isSource && l.hasInputs {
		return true
	}

	isChosen := func(other string) bool { return other != name && l.chosen[other] }
	return slices.ContainsFunc(alternatives, func(group []string) bool {
		return slices.Contains(group, name) && slices.ContainsFunc(group, isChosen)
	})
}

func (l typedLine) setsVariable(name string) bool {
	typed := slices.Concat(l.values["env"], l.values["secret-env"])
	return slices.ContainsFunc(typed, func(value string) bool { return variableOf(value) == name })
}

// matchesVariable reports whether a pattern of -env on the line passes on a variable.
func (l typedLine) matchesVariable(name string) bool {
	return slices.ContainsFunc(l.values["env"], func(value string) bool {
		_, matches := variablesMatching(value)[name]
		return matches && isVariablePattern(value)
	})
}

// variableOf returns the name in a value of -env or -secret-env.
func variableOf(value string) string {
	name, _, _ := strings.Cut(value, "=")
	return name
}
