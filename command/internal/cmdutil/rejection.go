package cmdutil

import (
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// rejectedValue matches the beginning of `at is "10pm": expected…` and `retry is 5000, expected…`.
const rejectedValue = `^([a-z-]+) (?:is )?("(?:[^"\\]|\\.)*"|-?\d[^ ]*)[:,;] (.*)`

// InTermsOfFlags rewrites the text of a rejected submission for the command line. It drops the class of the error,
// which only helps programs. If the text is about the value of a flag in args, it names that flag.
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
	if limits, found := strings.CutPrefix(why, "want "); found { // agents keep this word for older commands
		why = "expected " + limits
	}
	return "invalid -" + flag + " " + value + ": " + why
}

// hasFlag reports whether args contains the flag with a name.
func hasFlag(args []string, name string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return flag == "-"+name || flag == "--"+name
	})
}
