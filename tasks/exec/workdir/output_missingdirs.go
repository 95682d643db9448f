package workdir

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// runWithOutputs runs a task that declares outputs, and collects them. If the task fails and
// complains about a missing output directory, it sets Cause.MissingOutputDir.
func (d *Dir) runWithOutputs(ctx context.Context, a *tasks.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	if s.Stderr == nil || a.Task.Entrypoint { // such a program runs in the image's WORKDIR
		return d.RunAndCollect(ctx, a, s, do)
	}

	var stderr process.Tail
	s.Stderr = io.MultiWriter(&stderr, s.Stderr)

	missing := ""
	out := d.RunAndCollect(ctx, a, s, func() tasks.Outcome {
		out := do()
		missing = d.missingOutputDir(a.Task, s, stderr.String()) // check before the outputs are moved away
		return out
	})

	hasFailedItself := out.Code == tasks.Exit || out.Code == tasks.Failed
	if hasFailedItself && missing != "" {
		editCause(&out).MissingOutputDir = missing
	}
	return out
}

// missingOutputDir returns an output's directory that doesn't exist and that the program mentioned
// in stderr, or "". Being absent isn't enough, because many programs create their directories late.
func (d *Dir) missingOutputDir(t *tasks.Task, s *process.Spec, stderr string) string {
	root, err := d.open()
	if err != nil || stderr == "" {
		return ""
	}

	for _, pattern := range t.CollectedOutputs() {
		dir := mentionedDir(pattern, stderr)
		if dir == "" {
			continue
		}

		if _, err := root.Lstat(dir); errors.Is(err, fs.ErrNotExist) && !d.isInLowerLayer(s, dir) {
			return dir
		}
	}
	return ""
}

// mentionedDir returns the directory of an output pattern if message mentions a path that belongs
// to that output, and otherwise "". It looks only for the path, because the rest of an error
// message depends on the program and the language.
func mentionedDir(pattern, message string) string {
	prefix, isWhole := literalPrefix(path.Clean(pattern))
	if isWhole && hasWordWithPrefix(message, prefix+"/") { // the output is a directory
		return prefix
	}

	dir := path.Dir(prefix)
	isNamed := hasWordWithPrefix(message, prefix) || strings.Contains(message, "'"+dir+"'")
	if dir == "." || !isNamed {
		return ""
	}
	return dir
}

// hasWordWithPrefix reports whether a word of a message, or an element of a path in it, begins with prefix.
func hasWordWithPrefix(message, prefix string) bool {
	for _, before := range "\n /'\"`‘“" {
		if strings.Contains("\n"+message, string(before)+prefix) {
			return true
		}
	}
	return false
}

// literalPrefix returns a pattern up to its first wildcard, without escapes.
func literalPrefix(pattern string) (prefix string, isWhole bool) {
	var b strings.Builder
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '*', '?', '[':
			return b.String(), false
		case '\\':
			i = min(i+1, len(pattern)-1)
		}
		b.WriteByte(pattern[i])
	}
	return b.String(), true
}
