package projectdir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Spellings finds a project's files by names whose accents are encoded differently. macOS treats
// "é" as the same name whether it is one character or "e" with a combining accent, and its shells
// prefer the first form. For a Linux worker they are different names. A Spellings doesn't change
// after it is created.
type Spellings struct {
	listing *Listing
	names   map[string]string // keyed by the composed form; "" if several names share it
}

// Spellings returns an index of the listing's names that aren't ASCII.
func (l *Listing) Spellings() *Spellings {
	s := &Spellings{listing: l, names: map[string]string{}}
	for _, e := range l.entries {
		if isASCII(e.name) {
			continue
		}

		composed := norm.NFC.String(e.name)
		if _, isTaken := s.names[composed]; isTaken {
			s.names[composed] = ""
		} else {
			s.names[composed] = e.name
		}
	}
	return s
}

// OnDisk returns a path as the project spells it, if this host opens one of the project's files by
// a different spelling, as a Mac does. Any other text is returned as it is, so on Linux a command
// never gets a file that it wouldn't have opened locally. A relative path starts in the directory
// where the project's tasks start, which need not be the current directory.
func (s *Spellings) OnDisk(path string) string {
	if len(s.names) == 0 || isASCII(path) {
		return path
	}

	file := path
	if !filepath.IsAbs(path) {
		// filepath.Join would drop a slash at the end, which decides whether a link is followed.
		file = filepath.Join(s.listing.top, s.listing.Project.Start) + string(filepath.Separator) + path
	}

	typed, _ := NameOf(s.listing.Project, file)
	name := s.names[norm.NFC.String(typed)]
	if name == "" || name == typed || !isSameEntry(file, filepath.Join(s.listing.top, name)) {
		return path
	}

	// Only the elements of the name change, so that a "./" at the start or a slash at the end stays.
	elements := strings.Split(filepath.ToSlash(path), "/")
	onDisk := strings.Split(name, "/")
	for i, element := range slices.Backward(elements) {
		if last := len(onDisk) - 1; last >= 0 && norm.NFC.String(element) == norm.NFC.String(onDisk[last]) {
			elements[i] = onDisk[last]
			onDisk = onDisk[:last]
		}
	}
	return strings.Join(elements, "/")
}

// isSameEntry reports whether two paths exist and name the same file. It doesn't follow a symbolic
// link in the last element.
func isSameEntry(a, b string) bool {
	infoA, errA := os.Lstat(a)
	infoB, errB := os.Lstat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf })
}
