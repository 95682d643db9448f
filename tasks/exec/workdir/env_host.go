package workdir

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// HostEnv returns c.Env as NAME=VALUE entries, omitting variables whose value is a path that the
// task's user may not read. A program that can't read its certificate file trusts no server at all,
// so it is better off without the variable.
func (c *Config) HostEnv() (env []string) {
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		if value := c.Env[name]; IsUsableValue(value, c.permitsReading) {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// withHostEnv lays HostEnv over the defaults in env. It omits the variables that the task or its resources set.
func (c *Config) withHostEnv(env []string, a *execution.Attempt) []string {
	if len(c.Env) == 0 { // sorting allocates even then
		return env
	}

	for _, entry := range c.HostEnv() {
		name, _, _ := strings.Cut(entry, "=")
		if HasVariable(a.Task.Env, name) || HasVariable(a.Env, name) {
			continue
		}

		env = slices.DeleteFunc(env, isEntryOf(name))
		env = append(env, entry)
	}
	return env
}

// HasVariable reports whether env sets the named variable. It ignores case on Windows, and for
// proxy variables, which programs read in either case: HTTPS_PROXY matches https_proxy.
func HasVariable(env map[string]string, name string) bool {
	ignoresCase := runtime.GOOS == "windows" || strings.HasSuffix(strings.ToLower(name), "_proxy")
	for other := range env {
		if other == name || ignoresCase && strings.EqualFold(other, name) {
			return true
		}
	}
	return false
}

// IsUsableValue reports whether a variable's value is worth passing to a task. It is false only for
// an absolute path that isReadable rejects. In a list of paths, one readable path is enough.
func IsUsableValue(value string, isReadable func(path string) bool) bool {
	return !filepath.IsAbs(value) || slices.ContainsFunc(filepath.SplitList(value), isReadable)
}

// permitsReading reports whether permissions allow the task's user to read path. It is true for a
// missing path, because programs create their cache directories themselves. Checking as a user
// other than the agent's works only on Linux.
func (c *Config) permitsReading(path string) bool {
	err := process.AsUser(c.User, func() error { return tryReading(path) })
	return !errors.Is(err, fs.ErrPermission)
}

// tryReading enters a directory or opens a regular file. Opening a device or a pipe would have side effects.
func tryReading(path string) error {
	st, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case st.IsDir():
		_, err := os.Stat(path + "/.")
		return err
	case !st.Mode().IsRegular():
		return nil
	}

	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return f.Close()
}
