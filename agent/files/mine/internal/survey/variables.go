package survey

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// settings are the variables that select programs and their locale. They contain no secrets, so
// tasks always get them.
var settings = []string{
	"PATH", "HOME", "LANG", "LANGUAGE", "TZ", "LD_LIBRARY_PATH", "PYTHONPATH", "PYTHONUSERBASE", "PYTHONNOUSERSITE", "CONDA_DEFAULT_ENV",
	"PYENV_VERSION", "RBENV_VERSION", "NODENV_VERSION", "RUSTUP_TOOLCHAIN",
}

// shellVariables are never passed to tasks, even if they happen to point into an installation.
var shellVariables = []string{"PWD", "OLDPWD", "TMPDIR", "_"}

// variables returns the environment variables that tasks get, as NAME=value.
func (c *choice) variables() (env []string) {
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		value := c.Env[name]
		isSetting := slices.Contains(settings, name) || strings.HasPrefix(name, "LC_") || slices.Contains(libraryVariables, name)
		if value == "" || isOwnVariable(name) {
			continue
		}

		if isSetting || slices.ContainsFunc(pathsIn(value), c.isInInstallation) {
			env = append(env, name+"="+value)
		}
	}
	return env
}

func isOwnVariable(name string) bool {
	return slices.Contains(shellVariables, name) || strings.HasPrefix(name, "SCAGENT_")
}

// pathsIn splits a value that is a path or a list of paths. It returns nil if the value contains
// any other text, which could be a password.
func pathsIn(value string) []string {
	paths := filepath.SplitList(value)
	isText := func(path string) bool {
		first, _, _ := strings.Cut(path, "/")
		return first != "" && first != "." && first != ".."
	}

	if slices.ContainsFunc(paths, isText) {
		return nil
	}
	return paths
}

// isInInstallation reports whether value is an existing path in an installation, as the value of
// VIRTUAL_ENV or GDAL_DATA usually is.
func (c *choice) isInInstallation(value string) bool {
	path := realPath(value)
	return path != "" && (c.roots[path] == allFiles || c.reachAbove(path) == allFiles)
}
