package catalog

import (
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Miss is a lookup that has failed in a snapshot.
type Miss struct {
	Path string // its last element is the first one that the snapshot lacks
	Rest string // what the program wanted below that; empty: nothing, or it is not known
}

// AnyEntry as Rest says that the program has listed Path, a directory that the snapshot has only in part.
const AnyEntry = "*"

// IsValid reports whether a miss has clean paths that are safe to print.
func (m Miss) IsValid() bool {
	whole := strings.TrimSuffix(m.Path+"/"+m.Rest, "/")
	isPrintable := utf8.ValidString(whole) && !strings.ContainsFunc(whole, func(r rune) bool { return !unicode.IsPrint(r) })
	return isPrintable && len(whole) <= maxMissBytes && path.IsAbs(m.Path) && path.Clean(whole) == whole && m.Path != "/"
}

const (
	maxMissBytes   = 400
	maxMissesBytes = 2 << 10 // a link carries no longer text
)

// EncodeMisses returns the text for tasks.Cause.MissedPaths, with as many of the first misses as fit. The first line is the
// digest of the image. Each other has a directory, and a tab before each path below it.
func EncodeMisses(digest string, misses []Miss) (text string, count int) {
	var dirs []string
	below := map[string]string{}

	size := len(digest)
	for _, m := range misses {
		dir, name := path.Split(m.Path)
		entry := "\t" + path.Join(name, m.Rest)

		size += len(entry)
		if below[dir] == "" {
			size += len("\n" + dir)
		}
		if size > maxMissesBytes {
			break
		}

		if !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
		below[dir] += entry
		count++
	}

	text = digest
	for _, dir := range dirs {
		text += "\n" + dir + below[dir]
	}
	return text, count
}

// DecodeMisses is the reverse of EncodeMisses. It omits invalid misses, because a worker has written the text.
func DecodeMisses(text string) (digest string, misses []Miss) {
	if len(text) > maxMissesBytes {
		return "", nil
	}

	lines := strings.Split(text, "\n")
	for _, line := range lines[1:] {
		fields := strings.Split(line, "\t")
		for _, entry := range fields[1:] {
			name, rest, _ := strings.Cut(entry, "/")
			if m := (Miss{Path: fields[0] + name, Rest: rest}); m.IsValid() {
				misses = append(misses, m)
			}
		}
	}
	return lines[0], misses
}
