package render

import (
	"cmp"
	"slices"
	"strings"
)

// If returns text if the condition holds, and otherwise an empty one.
func If(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// Prefixed returns a value with a prefix, or nothing if the value is empty.
func Prefixed(prefix, value string) string { return If(value != "", prefix+value) }

func YesNo(b bool) string { return cmp.Or(If(b, "yes"), "no") }

// JoinNonEmpty joins the texts that are not empty.
func JoinNonEmpty(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}
