package facts

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The minor versions of Python 3 that Pythons looks for.
const (
	firstPython = 6
	lastPython  = 25
)

// Pythons returns the versions of Python in this process's PATH, such as "3.12". It reads them from
// the programs' names, without running any. It returns nil if python3 or python exists but doesn't
// link to a name with a version from 3.6 to 3.25, because that program could be any version.
func Pythons() (versions []string) {
	var linked []string
	for _, name := range []string{"python3", "python"} {
		program, err := exec.LookPath(name)
		if err != nil {
			continue
		}

		target, err := filepath.EvalSymlinks(program)
		if err != nil {
			return nil
		}
		linked = append(linked, strings.TrimPrefix(filepath.Base(target), "python"))
	}

	for minor := firstPython; minor <= lastPython; minor++ {
		version := "3." + strconv.Itoa(minor)
		if _, err := exec.LookPath("python" + version); err == nil || slices.Contains(linked, version) {
			versions = append(versions, version)
		}
	}

	for _, version := range linked {
		if !slices.Contains(versions, version) {
			return nil
		}
	}
	return versions
}
