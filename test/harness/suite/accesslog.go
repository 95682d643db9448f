package suite

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
)

// accessLogHeader begins the log in which package testing lists each access to a file, for Go's cache of results.
const accessLogHeader = "# test log\n"

// shortenAccessLog removes those lines from the log that cannot affect the cache. The Go command ignores files outside the module,
// but first resolves the links of each path. Simulated agents make millions of such accesses.
// After an error the log stays as it is, which only costs time.
func shortenAccessLog(packageDir string) {
	path := flag.Lookup("test.testlogfile").Value.String()
	log, err := os.ReadFile(path)
	if err != nil || !strings.HasPrefix(string(log), accessLogHeader) {
		return
	}

	module := moduleAbove(packageDir)
	resolved, err := filepath.EvalSymlinks(module)
	if err != nil {
		return
	}

	short := relevantAccesses(string(log), packageDir, module, resolved)
	if os.WriteFile(path+".short", []byte(short), 0o666) == nil {
		os.Rename(path+".short", path)
	}
}

// moduleAbove returns the nearest directory with a go.mod, or the root.
func moduleAbove(dir string) string {
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// relevantAccesses returns a log without repetitions, and without the files outside the given paths of the module.
// dir is the directory in which the tests have begun.
func relevantAccesses(log, dir string, module ...string) string {
	var short strings.Builder
	seen := map[string]bool{}

	for line := range strings.Lines(log) {
		operation, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch operation {
		case "chdir":
			dir = name
		case "open", "stat":
			if !filepath.IsAbs(name) {
				name = filepath.Join(dir, name)
			}
			if !hasAnyPrefix(name, module) {
				continue
			}
			line = operation + " " + name + "\n"
		}

		if !seen[line] {
			seen[line] = true
			short.WriteString(line)
		}
	}
	return short.String()
}

func hasAnyPrefix(s string, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(s, prefix) {
			return true
		}
	}
	return false
}
