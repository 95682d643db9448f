package transfer

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// escaped matches a backslash-escaped character in a pattern.
var escaped = text.MustCompile(`(?s)\\(.)`)

// SplitPattern splits a pattern before its first element with wildcards, or before its last element
// if it has none. For example, "data/*/x.csv" yields "data/" and "*/x.csv".
func SplitPattern(pattern string) (dir, rest string) {
	elems := strings.Split(pattern, "/")
	i := slices.IndexFunc(elems, func(e string) bool { return filetree.IsPattern(escaped.ReplaceAllString(e, "")) })
	if i < 0 {
		i = len(elems) - 1
	}
	if i > 0 {
		dir = escaped.ReplaceAllString(strings.Join(elems[:i], "/"), "$1") + "/"
	}
	return dir, strings.Join(elems[i:], "/")
}
