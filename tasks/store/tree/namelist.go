package tree

import (
	"fmt"
	"strings"
)

// MaxListedNames is how many names a NameList shows.
const MaxListedNames = 5

// NameList names files in a message. It keeps the first names, and counts the others.
type NameList struct {
	Count int // of all names
	first []string
}

// Add adds a name.
func (l *NameList) Add(name string) {
	l.Count++
	if len(l.first) < MaxListedNames {
		l.first = append(l.first, fmt.Sprintf("%.200q", name))
	}
}

// String returns the names in one line, such as: "a", "b" and 3 more.
func (l NameList) String() string {
	text := strings.Join(l.first, ", ")
	if more := l.Count - len(l.first); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
