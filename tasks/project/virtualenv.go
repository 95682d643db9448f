package project

import (
	"path"
	"strings"
)

// VirtualenvSettings is the name of the file that makes a directory a virtualenv.
const VirtualenvSettings = "pyvenv.cfg"

// PythonCache is the name of the directory in which a worker keeps the Pythons that uv downloads.
// By this name, a submitter recognizes a virtualenv that depends on a worker's cache.
const PythonCache = "scagent-uv-python"

// VirtualenvOf returns the directory of the virtualenv in which name would be the settings or an
// interpreter, such as .venv for .venv/bin/python3. It returns "" for other names.
func VirtualenvOf(name string) string {
	dir, base := path.Dir(name), path.Base(name)
	isInterpreter := strings.HasPrefix(base, "python") || strings.HasPrefix(base, "pypy")

	switch {
	case base == VirtualenvSettings:
		return dir
	case isInterpreter && (path.Base(dir) == "bin" || path.Base(dir) == "Scripts"):
		return path.Dir(dir)
	}
	return ""
}
