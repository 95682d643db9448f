package jobflags

import (
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
)

// PatternQuoter escapes the glob characters in a text, so that it matches only itself.
var PatternQuoter = omit.PatternQuoter

// IsAbsolute reports whether a path is absolute here, or begins with a slash.
func IsAbsolute(name string) bool { return path.IsAbs(name) || filepath.IsAbs(name) }

// StaysInside reports whether a path stays below the directory that it is relative to.
func StaysInside(name string) bool {
	return !IsAbsolute(name) && filepath.IsLocal(filepath.FromSlash(path.Clean(filepath.ToSlash(name))))
}

// WithBaseNames rewrites a flag's value to refer to base names instead of paths. It replaces {}
// with {/} and {.} with {/.}, and drops {//}/ and any :NAME suffix.
func WithBaseNames(flag string) string {
	file, _, _ := strings.Cut(flag, ":")
	return strings.NewReplacer("{//}/", "", "{}", "{/}", "{.}", "{/.}").Replace(file)
}

// Exists reports whether there is a file, a directory or a link at a path.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
