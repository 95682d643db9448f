package jobflags

import (
	"flag"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
)

// repeatableFlags are the flags of submit and map whose values on the command line are added to
// those in the -options file, instead of replacing them.
var repeatableFlags = []string{
	"a", "after", "after-any", "cache-dir", "checkpoint", "discard", "env", "except", "exclude", "image-exclude", "image-in", "in", "limit", "mount", "need",
	"on", "out", "out-always", "out-temp", "post", "pre", "secret-env", "setup-in",
}

// alternatives are groups of flags that make the same choice. Giving one on the command line
// overrides the others of its group in the -options file. Other conflicts remain errors, because a
// task must not silently lose something like its image.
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
	{"json", "json-stream", "tag"},
	{"json-stream", "k", "lb"},
	{"json-stream", "group"},
}

// typedLine summarizes the command line, which is scanned before any flags are set.
type typedLine struct {
	values     map[string][]string // by flag name
	chosen     map[string]bool     // true for each flag given, except a boolean flag set to false
	hasCommand bool
	hasInputs  bool // after ::: or ::::
}

// scanLine parses args without setting any flags. isValid is false if args contain an error or ask
// for help.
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

// overrides reports whether the command line overrides the value that the -options file gives the
// named flag.
func (l typedLine) overrides(name, value string) bool {
	if l.hasAlternativeTo(name) {
		return true
	}

	switch name {
	case "env":
		return l.setsVariable(variableOf(value)) || l.matchesVariable(variableOf(value))
	case "secret-env": // a pattern must not turn a secret into a plain variable
		return l.setsVariable(variableOf(value))
	case "a", "pre", "post": // repeating the same value has an effect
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

// matchesVariable reports whether an -env pattern on the command line matches the named environment
// variable.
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
