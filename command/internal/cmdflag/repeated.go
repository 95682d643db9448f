package cmdflag

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// WarnIfRepeated makes RepeatWarnings report the named flags if they are given more than once. It
// is meant for flags that choose hosts but take only one value. -prefer is always reported.
func (f *Set) WarnIfRepeated(names ...string) { f.choosing = append(f.choosing, names...) }

// addCondition records a value of -where on the command line, and returns an expression that requires
// all of them so far. An empty value starts over.
func (f *Set) addCondition(condition string) string {
	if condition == "" {
		f.conditions = nil
	} else if !slices.Contains(f.conditions, condition) {
		f.conditions = append(f.conditions, condition)
	}

	if len(f.conditions) < 2 {
		return condition
	}
	return "(" + strings.Join(f.conditions, ") and (") + ")"
}

// noteValue records a value from the command line, for RepeatWarnings.
func (f *Set) noteValue(name, value string) {
	if name != "prefer" && !slices.Contains(f.choosing, name) {
		return
	}

	if f.typed == nil {
		f.typed = map[string][]string{}
	}
	others := slices.DeleteFunc(f.typed[name], func(earlier string) bool { return earlier == value })
	f.typed[name] = append(others, value)
}

// RepeatWarnings returns a warning for -prefer and each flag passed to WarnIfRepeated, if
// it was given several times with different values. Only the last value applies, so the command may
// run on hosts that an earlier value was meant to rule out.
func (f *Set) RepeatWarnings() (warnings []string) {
	for _, name := range f.Names() {
		values := f.typed[name]
		if len(values) < 2 {
			continue
		}

		warning := fmt.Sprintf("-%s was given more than once, so only the last value applies: %s", name, tasks.QuoteWord(values[len(values)-1]))
		if name == "prefer" {
			warning += fmt.Sprintf("; hint: to combine them, use -%s %s", name, tasks.QuoteWord("("+strings.Join(values, ") and (")+")"))
		}
		warnings = append(warnings, warning)
	}
	return warnings
}
