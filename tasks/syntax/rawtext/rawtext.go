// Package rawtext encodes paths and arguments that are not valid UTF-8, so that they survive in
// JSON strings.
//
// The escaped string takes the place of the original one, so agents store and return it unchanged.
package rawtext

import (
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"
)

// prefix marks an escaped string. It is unambiguous, because no path or argument can contain a NUL.
const prefix = "\x00base64:"

// Escape encodes s so that it is valid UTF-8. A string that is already valid is returned unchanged.
func Escape(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return prefix + base64.StdEncoding.EncodeToString([]byte(s))
}

// Unescape reverses Escape. A string that Escape didn't encode is returned unchanged.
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
