// Package phrase fits text into one-line messages, and has the fixed words that several packages put
// in them.
package phrase

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxLineBytes is the maximum length of the result of Line.
const MaxLineBytes = 200

// Line returns s as one line of UTF-8, shortened with an ellipsis to at most MaxLineBytes. Each run of
// spaces and unprintable characters becomes a single space.
func Line(s string) string {
	plain := len(s) <= MaxLineBytes
	for i := 0; plain && i < len(s); i++ {
		visible := s[i] > ' ' && s[i] < 0x7f
		singleSpace := s[i] == ' ' && i > 0 && s[i-1] != ' '
		plain = visible || singleSpace
	}
	if plain { // the usual case
		return strings.TrimSuffix(s, " ")
	}

	blank := func(r rune) bool { return r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) }
	s = strings.TrimRightFunc(s, blank)
	begin := s[:min(len(s), 4*MaxLineBytes)] // s may be a whole script
	line := strings.Join(strings.FieldsFunc(begin, blank), " ")

	if len(line) <= MaxLineBytes && len(begin) == len(s) {
		return line
	}
	const more = "…"
	return strings.TrimSuffix(Cut(line, MaxLineBytes-len(more)), " ") + more
}

// OneLine returns s as one line without control characters. If s is longer than most bytes, an
// ellipsis replaces the rest.
func OneLine(s string, most int) string {
	if len(s) > most {
		s = Cut(s, most) + "…"
	}
	return Clean(strings.TrimSpace(s))
}

// Clean returns s as one line of valid UTF-8, with a space in place of each control character, so that
// it is safe to print on a terminal.
func Clean(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
}

// Shorten returns the first n characters of s, followed by an ellipsis if s is longer.
func Shorten(s string, n int) string {
	if first := fmt.Sprintf("%.*s", n, s); first != s {
		return first + "…"
	}
	return s
}

// Plural returns one if n is 1, and many otherwise.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Cut shortens s to at most the given number of bytes, without splitting a UTF-8 character.
func Cut(s string, most int) string {
	if len(s) <= most {
		return s
	}

	end := most
	for end > max(0, most-utf8.UTFMax) && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}
