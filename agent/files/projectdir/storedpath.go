package projectdir

import (
	"bytes"
	"io"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/project"
)

// maxSearchedBytes is how much of a build file is searched. Tools record the path near the beginning.
const maxSearchedBytes = 1 << 20

// FindStoredPath returns the name of an uploaded build file that contains the project's absolute path, such as
// build/CMakeCache.txt, or "" if there is none. It skips files that it can't read.
func (l *Listing) FindStoredPath() string {
	for i := range l.entries {
		e := &l.entries[i]
		if !e.mode.IsRegular() || !project.IsBuildFile(path.Base(e.name)) {
			continue
		}

		if strings.Count(e.name, "/") <= project.MaxBuildDepth && l.containsPath(e) {
			return e.name
		}
	}
	return ""
}

func (l *Listing) containsPath(e *entry) bool {
	f, err := os.OpenFile(l.sourceOf(e), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return false
	}
	defer f.Close()

	text := make([]byte, min(e.stamp.Size, maxSearchedBytes))
	n, _ := io.ReadFull(f, text)

	for _, top := range l.Project.Paths() {
		if hasWholePath(text[:n], []byte(top)) {
			return true
		}
	}
	return false
}

// hasWholePath reports whether text contains dir or a path below it. For the project /app, neither
// /application nor /srv/app counts, but -I/app/include does.
func hasWholePath(text, dir []byte) bool {
	for offset := 0; ; {
		i := bytes.Index(text[offset:], dir)
		if i < 0 {
			return false
		}

		begin := offset + i
		offset = begin + len(dir)

		before := bytes.TrimRightFunc(text[:begin], isInName)
		isBelowOther := bytes.HasSuffix(before, []byte("/")) && len(before) < begin
		goesOn := offset < len(text) && isInName(rune(text[offset]))
		if !isBelowOther && !goesOn {
			return true
		}
	}
}

// isInName reports whether a character is common in file names.
func isInName(r rune) bool {
	isLetter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
	return isLetter || '0' <= r && r <= '9' || strings.ContainsRune("._-", r)
}
