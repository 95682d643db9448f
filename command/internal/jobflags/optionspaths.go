package jobflags

import (
	"os"
	"path/filepath"
	"strings"
)

// localUse says what a flag's value refers to on this host, such as a file to upload or to write.
type localUse int

const (
	notLocal       localUse = iota
	sentFile                // FILE
	sentFiles               // FILE|GLOB[:NAME]
	sentCallee              // FILE[:FUNCTION]
	sentSource              // SOURCE|@FILE
	sentRepository          // a URL or a directory
	sentVariable            // K=V|K|PATTERN
	omittedFiles            // PATTERN
	writtenFile             // FILE or DIR
	results                 // GLOB, or for map FILE:PATH
)

// localUses lists the flags of submit and map that an -options file may set, and whose values can
// refer to a path or an environment variable on this host. It doesn't cover @FILE in -on and -except.
var localUses = map[string]localUse{
	"a":             sentFile,
	"file":          sentFile,
	"image":         sentFile,
	"image-in":      sentFile,
	"project-root":  sentFile,
	"stdin":         sentFile,
	"task":          sentFile,
	"in":            sentFiles,
	"setup-in":      sentFiles,
	"node":          sentCallee,
	"py":            sentCallee,
	"js":            sentSource,
	"git":           sentRepository,
	"env":           sentVariable,
	"secret-env":    sentVariable,
	"exclude":       omittedFiles,
	"image-exclude": omittedFiles,
	"joblog":        writtenFile,
	"out-dir":       writtenFile,
	"out":           results,
	"out-always":    results,
	"out-temp":      results,
}

// expandHome replaces ~/ at the beginning of the local path in a value, as a shell does on the command line.
func expandHome(flag, value string) (string, error) {
	before, after, found := strings.Cut(value, "~/")
	if !found || !localUses[flag].hasPathAfter(before) {
		return value, nil
	}

	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	return before + strings.TrimSuffix(filepath.ToSlash(home), "/") + "/" + after, nil
}

// hasPathAfter reports whether, in a flag value that starts with beginning, the rest of the value
// is a local path.
func (u localUse) hasPathAfter(beginning string) bool {
	switch u {
	case notLocal, sentVariable:
		return false
	case sentSource:
		return beginning == "@"
	case results:
		return strings.HasSuffix(beginning, ":")
	}
	return beginning == ""
}
