// Package printable makes text safe to print on a terminal.
package printable

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text returns s as one line that cannot control a terminal. It escapes control characters, characters that change
// the direction of text, and bytes that are not UTF-8.
func Text(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
		return s
	}
	q := strconv.Quote(s)
	return quotedMarks.Replace(q[1 : len(q)-1])
}

// quotedMarks undoes strconv.Quote's escaping of backslashes and double quotes, which are
// printable.
var quotedMarks = strings.NewReplacer(`\\`, `\`, `\"`, `"`)
