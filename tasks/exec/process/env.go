package process

import (
	"slices"
	"strings"
)

// lastValue returns the value of a variable in an environment, or "".
func lastValue(env []string, name string) (value string) {
	for _, entry := range env {
		if v, ok := strings.CutPrefix(entry, name+"="); ok {
			value = v
		}
	}
	return value
}

// WithVariables returns a copy of env with the NAME=value entries added. They replace any variables
// of the same name.
func WithVariables(env, entries []string) []string {
	env = slices.Clone(env)
	for _, entry := range entries {
		name, _, _ := strings.Cut(entry, "=")
		env = slices.DeleteFunc(env, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		env = append(env, entry)
	}
	return env
}
