package tasks

import (
	"strconv"
	"strings"
)

// IsNamePattern reports whether a name in a Target is a pattern, see NameMatches.
func IsNamePattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// NameMatches reports whether the name of a worker is a text, or matches it as a pattern. In a pattern, * stands for any
// text, ? for one byte, and a list such as [1-20] or [01-09,12] for a number in it, with as many digits as its first.
func NameMatches(pattern, name string) bool {
	i := strings.IndexAny(pattern, "*?[")
	if i < 0 || pattern == name {
		return pattern == name
	}
	name, ok := strings.CutPrefix(name, pattern[:i])
	if !ok {
		return false
	}
	list, rest := "", pattern[i+1:]
	if pattern[i] == '*' {
		rest = strings.TrimLeft(rest, "*")
	} else if pattern[i] == '[' {
		list, rest, _ = strings.Cut(rest, "]")
	}
	for n := range len(name) + 1 {
		if (pattern[i] == '*' || pattern[i] == '?' && n == 1 || isListed(name[:n], list)) && NameMatches(rest, name[n:]) {
			return true
		}
	}
	return false
}

// isListed reports whether digits are a number of a list such as 1-3,7.
func isListed(digits, list string) bool {
	n, err := strconv.ParseUint(digits, 10, 32)
	for part := range strings.SplitSeq(list, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		low, errLow := strconv.ParseUint(first, 10, 32)
		high, errHigh := strconv.ParseUint(last, 10, 32)
		if err == nil && errLow == nil && errHigh == nil && low <= n && n <= high && len(digits) == max(len(first), len(strconv.FormatUint(n, 10))) {
			return true
		}
	}
	return false
}
