package jobflags

import (
	"errors"
	"os"
	"path"
	"runtime"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// reservedPrefix starts the names of the variables that only a worker may set.
const reservedPrefix = "SCAGENT_"

var (
	// validVariableName matches the names that a task accepts.
	validVariableName = text.MustCompile(`^[A-Za-z_]\w*$`)

	// validVariablePattern matches a literal prefix, a wildcard, and whatever else may match a name.
	validVariablePattern = text.MustCompile(`^[A-Za-z_]\w*[*?[][\w*?[\]^-]*$`)

	// namesIgnoreCase says whether PATH and Path are the same variable on this host.
	namesIgnoreCase = runtime.GOOS == "windows"
)

// isVariablePattern reports whether a value of -env is meant as a pattern, such as RUST_*.
func isVariablePattern(value string) bool {
	return !strings.Contains(value, "=") && strings.ContainsAny(value, "*?[")
}

// checkVariablePattern rejects a malformed pattern, and one without a literal prefix.
func checkVariablePattern(pattern string) error {
	if strings.IndexAny(pattern, "*?[") == 0 {
		return errors.New("a pattern can't start with a wildcard, because it could upload secrets by accident; " +
			"hint: start it with a prefix, as in -env 'RUST_*', or name each variable")
	}

	if _, err := path.Match(pattern, ""); err != nil || !validVariablePattern.MatchString(pattern) {
		return errors.New("expected one pattern for variable names, such as 'RUST_*'; hint: for several patterns, repeat -env")
	}
	return nil
}

// variablesMatching returns the user's environment variables that match a pattern. It skips the
// variables that would make a task fail, because the user hasn't asked for them by name.
func variablesMatching(pattern string) map[string]string {
	found := map[string]string{}
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		key := variableKey(name)

		matches, _ := path.Match(variableKey(pattern), key) // a malformed pattern matches nothing
		if matches && validVariableName.MatchString(name) && !strings.HasPrefix(key, reservedPrefix) {
			found[name] = value
		}
	}
	return found
}

// variableKey returns the form in which this host compares variable names.
func variableKey(name string) string {
	if namesIgnoreCase {
		return strings.ToUpper(name)
	}
	return name
}
