package tasks

import (
	"strconv"
	"strings"
)

// IsNamePattern reports whether a worker name in a Target contains wildcards; see NameMatches.
func IsNamePattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// NameMatches reports whether a worker's name equals or matches a pattern, as used in Target.On.
//
// In a pattern, * matches any text, and ? matches one byte. A list such as [1-20] or [01-09,12]
// matches the numbers in it, padded with zeros to the width of the first number of their range. For
// example, web[01-12] matches web07 but not web7.
func NameMatches(pattern, name string) bool {
	i := strings.IndexAny(pattern, "*?[")
	if i < 0 || pattern == name {
		return pattern == name
	}

	name, ok := strings.CutPrefix(name, pattern[:i])
	if !ok {
		return false
	}

	wildcard := pattern[i]
	rest := pattern[i+1:]
	list := ""
	switch wildcard {
	case '*':
		rest = strings.TrimLeft(rest, "*")
	case '[':
		list, rest, _ = strings.Cut(rest, "]")
	}

	// Try each length for the part of the name that the wildcard stands for.
	for n := range len(name) + 1 {
		covered := wildcard == '*' || wildcard == '?' && n == 1 || isListed(name[:n], list)
		if covered && NameMatches(rest, name[n:]) {
			return true
		}
	}
	return false
}

// NameExcludes reports whether a name or pattern in Target.Except excludes a worker. Unlike NameMatches, it also accepts
// the first label of the worker's name, so db1 excludes db1.example.com.
func NameExcludes(pattern, name string) bool {
	label, _, hasDomain := strings.Cut(name, ".")
	return NameMatches(pattern, name) || hasDomain && NameMatches(pattern, label)
}

// isListed reports whether digits is a number in a list such as 1-3,7, with the right zero padding.
func isListed(digits, list string) bool {
	n, err := strconv.ParseUint(digits, 10, 32)
	if err != nil {
		return false
	}

	for part := range strings.SplitSeq(list, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}

		low, errLow := strconv.ParseUint(first, 10, 32)
		high, errHigh := strconv.ParseUint(last, 10, 32)
		if errLow != nil || errHigh != nil {
			continue
		}

		inRange := low <= n && n <= high
		width := max(len(first), len(strconv.FormatUint(n, 10)))
		if inRange && len(digits) == width {
			return true
		}
	}
	return false
}

// SplitNames splits a comma-separated list of worker names and patterns, for Target.On or
// Target.Except. It doesn't split at commas inside brackets, as in web[1,3].
func SplitNames(list string) (names []string) {
	for word := range strings.SplitSeq(list, ",") {
		if last := len(names) - 1; last >= 0 && strings.Count(names[last], "[") > strings.Count(names[last], "]") {
			names[last] += "," + word
		} else {
			names = append(names, word)
		}
	}
	return names
}
