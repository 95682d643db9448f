package catalog

import (
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Miss is a path that a program looked for, but that the snapshot doesn't contain.
type Miss struct {
	Path string // the path up to and including the first element that the snapshot lacks
	Rest string // the rest of the path that the program wanted; empty if there is none or it is unknown
}

// AnyEntry is the value of Miss.Rest when the program listed a directory of which the snapshot
// contains only a part.
const AnyEntry = "*"

// IsValid reports whether a miss has clean paths that are safe to print.
func (m Miss) IsValid() bool {
	whole := strings.TrimSuffix(m.Path+"/"+m.Rest, "/")
	isPrintable := utf8.ValidString(whole) && !strings.ContainsFunc(whole, func(r rune) bool { return !unicode.IsPrint(r) })
	return isPrintable && len(whole) <= maxMissBytes && path.IsAbs(m.Path) && path.Clean(whole) == whole && m.Path != "/"
}

const (
	maxMissBytes   = 400
	maxMissesBytes = 2 << 10 // package wire cuts each text in a tasks.Cause to this length
)

// EncodeMisses returns the text for tasks.Cause.MissedPaths, and the number of misses that fit into
// it, taken from the start of the list. The first line is the image's digest. Each further line is
// a directory followed by the paths below it, with a tab before each path.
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
