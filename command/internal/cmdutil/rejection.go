package cmdutil

import (
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// rejectedValue matches the beginning of `at is "10pm": expected…` and `retry is 5000, expected…`.
const rejectedValue = `^([a-z-]+) (?:is )?("(?:[^"\\]|\\.)*"|-?\d[^ ]*)[:,;] (.*)`

// InTermsOfFlags rewrites the error text of a rejected submission for command-line users. It drops
// the prefix with the kind of error, such as tasks.ErrBadOptions, which only helps programs. If the
// text is about the value of a flag in args, the result reads "invalid -FLAG VALUE: REASON".
func InTermsOfFlags(text string, args []string) string {
	class, reason, _ := strings.Cut(text, ": ")
	if !slices.Contains([]string{tasks.ErrBadOptions.Error(), tasks.ErrBadTask.Error(), tasks.ErrBadTarget.Error()}, class) || reason == "" {
		return text
	}

	m := regexp.MustCompile(rejectedValue).FindStringSubmatch(reason)
	if m == nil || !hasFlag(args, m[1]) {
		return reason
	}

	flag, value, why := m[1], m[2], m[3]
	if limits, found := strings.CutPrefix(why, "want "); found { // agents say "want" about slots
		why = "expected " + limits
	}
	return "invalid -" + flag + " " + value + ": " + why
}

// hasFlag reports whether args contains the flag name, with one or two dashes.
func hasFlag(args []string, name string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return flag == "-"+name || flag == "--"+name
	})
}
