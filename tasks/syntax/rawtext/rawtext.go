// Package rawtext carries paths and arguments that are not UTF-8 in strings of JSON. It is not part of the stable API.
//
// It serves the fields that agents only store and return. Older agents would reject a second field for the bytes, but
// they pass an escaped text on unchanged.
package rawtext

import (
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"
)

// prefix begins an escaped text. No path or argument has a NUL.
const prefix = "\x00base64:"

// Escape returns s as UTF-8. It changes no text that is UTF-8 already.
func Escape(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return prefix + base64.StdEncoding.EncodeToString([]byte(s))
}

// Unescape reverses Escape. It changes no other text.
func Unescape(s string) string {
	encoded, isEscaped := strings.CutPrefix(s, prefix)
	if !isEscaped {
		return s
	}

	raw, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || utf8.Valid(raw) {
		return s
	}
	return string(raw)
}

// EscapeAll returns a copy of a list with each text escaped.
func EscapeAll(list []string) []string { return convertAll(list, Escape) }

// UnescapeAll reverses EscapeAll.
func UnescapeAll(list []string) []string { return convertAll(list, Unescape) }

func convertAll(list []string, convert func(string) string) []string {
	list = slices.Clone(list)
	for i, s := range list {
		list[i] = convert(s)
	}
	return list
}
