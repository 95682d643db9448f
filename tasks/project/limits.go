package project

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// The limits of a project, and of the changes of one task.
const (
	DefaultMaxBytes = 2 << 30
	MaxFiles        = 200_000 // the same limit applies to directories
)

// Size is the size of a project, of a part of it, or of the changes of a task.
type Size struct {
	Files int // without directories
	Dirs  int
	Bytes int64
}

// Add counts one directory, or one file of the given size.
func (s *Size) Add(isDir bool, bytes int64) {
	if isDir {
		s.Dirs++
		return
	}
	s.Files++
	s.Bytes += bytes
}

// Without returns the size that remains when part is subtracted from s.
func (s Size) Without(part Size) Size {
	return Size{Files: s.Files - part.Files, Dirs: s.Dirs - part.Dirs, Bytes: s.Bytes - part.Bytes}
}

// Load returns s as a fraction of the limit to which it is closest, so a value above 1 means that s
// is too large. A maxBytes of 0 means DefaultMaxBytes.
func (s Size) Load(maxBytes int64) float64 {
	return max(float64(max(s.Files, s.Dirs))/MaxFiles, float64(s.Bytes)/float64(cmp.Or(maxBytes, DefaultMaxBytes)))
}

// HasTooManyEntries reports whether s exceeds MaxFiles files or directories, in which case a higher
// byte limit wouldn't help.
func (s Size) HasTooManyEntries() bool { return max(s.Files, s.Dirs) > MaxFiles }

// Limit describes the limit that s exceeds, as in "2.0 GiB" or "200,000 files".
func (s Size) Limit(maxBytes int64) string {
	switch {
	case s.Files > MaxFiles:
		return humanize.Comma(MaxFiles) + " files"
	case s.Dirs > MaxFiles:
		return humanize.Comma(MaxFiles) + " directories"
	}
	return humanize.IBytes(uint64(cmp.Or(maxBytes, DefaultMaxBytes)))
}

// String returns a text such as "12 MiB in 340 files". It mentions directories only if there are
// many.
func (s Size) String() string {
	text := fmt.Sprintf("%s in %s %s", humanize.IBytes(uint64(s.Bytes)), humanize.Comma(int64(s.Files)), phrase.Plural(s.Files, "file", "files"))
	if s.Dirs > MaxFiles/10 {
		text += fmt.Sprintf(" and %s directories", humanize.Comma(int64(s.Dirs)))
	}
	return text
}

// SetMaxBytes records a limit that the user has chosen. The worker then fails the task if its changes exceed the limits.
func SetMaxBytes(t *tasks.Task, maxBytes int64) {
	t.Notes = t.Notes.With(taskmeta.MaxBytes, strconv.FormatInt(maxBytes, 10))
}

// MaxBytesOf returns the limit that SetMaxBytes recorded in t, or 0.
func MaxBytesOf(t *tasks.Task) int64 {
	maxBytes, _ := strconv.ParseInt(t.Notes[taskmeta.MaxBytes], 10, 64) // 0 without the key
	return max(maxBytes, 0)
}
