package filetree

import (
	"fmt"
	"strings"
)

// MaxListedNames is how many names a NameList shows.
const MaxListedNames = 5

// NameList builds a short list of file names for a message. It keeps the first MaxListedNames
// names, and only counts the others.
type NameList struct {
	Count int // how many names were added in total
	first []string
}

// Add adds a name.
func (l *NameList) Add(name string) {
	l.Count++
	if len(l.first) < MaxListedNames {
		l.first = append(l.first, fmt.Sprintf("%.200q", name))
	}
}

// String returns the names in one line, such as: "a", "b", "c", "d", "e" and 3 more.
func (l NameList) String() string {
	text := strings.Join(l.first, ", ")
	if more := l.Count - len(l.first); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
