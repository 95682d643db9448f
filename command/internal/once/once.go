// Package once remembers which notes this user has already been shown, so that a lasting condition is reported once
// instead of after every command.
//
// The record is the file scagent/notes in the user's cache directory, and holds only hashes. Losing it is harmless: if the
// file is deleted, damaged or cannot be written, the notes appear again.
package once

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// maxConditions bounds the record, which drops its oldest entries first. It allows for ten projects on 1,000 workers.
const maxConditions = 10_000

// IsNew reports whether the user has not yet been told about a condition, and records that they now are.
// The parts identify the condition, such as a subject, a project and a worker.
func IsNew(e *cmdutil.Env, parts ...string) bool {
	cache := e.CacheDir()
	if cache == "" || isDiscarded(e.Stderr) {
		return true
	}
	file := filepath.Join(cache, "notes")

	var shown []string
	sums.Load(file, &shown)

	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	key := fmt.Sprintf("%x", sum[:8])
	if slices.Contains(shown, key) {
		return false
	}

	shown = append(shown, key)
	sums.Store(file, shown[max(0, len(shown)-maxConditions):])
	return true
}

// isDiscarded reports whether w is the null device, where nobody would read a note.
func isDiscarded(w io.Writer) bool {
	file, isFile := w.(*os.File)
	if !isFile {
		return false
	}

	info, err := file.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && os.SameFile(info, null)
}
