package tasks

import (
	"net/netip"
	"slices"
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

// NameExcludes reports whether a name or pattern in Target.Except excludes a worker with this name and
// these IP addresses. Unlike NameMatches, it errs on the side of a match. It ignores case, a user@ and
// a :port, and accepts the first label of the name, so db1 excludes db1.example.com.
func NameExcludes(pattern, name string, addresses ...string) bool {
	if NameMatches(pattern, name) {
		return true
	}

	pattern = hostIn(strings.ToLower(pattern))
	name = strings.ToLower(name)
	label, _, _ := strings.Cut(name, ".")

	matches := func(text string) bool { return NameMatches(pattern, text) }
	return matches(name) || matches(label) || slices.ContainsFunc(addresses, matches)
}

// hostIn returns the host of a text such as user@host:port. An IPv6 address gets its usual form.
func hostIn(text string) string {
	text = text[strings.LastIndex(text, "@")+1:]

	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr().String()
	}
	if address, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return address.String()
	}

	host, _, _ := strings.Cut(text, ":")
	return host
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
