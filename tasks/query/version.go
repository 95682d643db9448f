package query

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/expr-lang/expr/ast"
)

// version is the value of version(x). For "1.1.1k-9.el8", it is 1.1.1 with the letter k and the
// build number 9.
type version struct {
	number dotted
	letter string   // in lower case; empty if there is none
	builds []dotted // one for each hyphen, so that a date such as 2024-01-05 has two

	read string // the part of the text that these fields represent
}

// dotted is a number such as 1.2.3: the decimal digits of each component, without leading zeros.
// Components are kept as text, so that a date or a build number of any length fits.
type dotted []string

// versionPatterns find a version in a text, and the first pattern that matches wins. Their groups
// are the number, the letters and digits attached to it, and the build numbers.
var versionPatterns = sync.OnceValue(func() []*regexp.Regexp {
	const suffixes = `([A-Za-z][A-Za-z0-9]*)?((?:-\d+(?:\.\d+)*)*)`
	return []*regexp.Regexp{
		regexp.MustCompile(`^(?:\d+:)?(\d+)([A-Za-z]?)((?:-\d+(?:\.\d+)*)+)`), // a package such as 249-0ubuntu3.12
		regexp.MustCompile(`(\d+(?:\.\d+)+)` + suffixes),
		regexp.MustCompile(`(\d+)` + suffixes),
	}
})

// parseVersion reads the first number with a dot in s, or the first plain number if there is none.
// A dot in the revision of a package doesn't count.
func parseVersion(s string) (v version, ok bool) {
	for _, pattern := range versionPatterns() {
		groups := pattern.FindStringSubmatch(s)
		if groups == nil {
			continue
		}

		number, attached, builds := groups[1], groups[2], groups[3]
		v.number = parseDotted(number)
		v.read = number
		if len(attached) > 1 { // a suffix such as rc1 or a1 is ignored, with everything after it
			return v, true
		}

		v.letter = strings.ToLower(attached)
		v.read += attached + builds
		for _, build := range strings.Split(builds, "-")[1:] {
			v.builds = append(v.builds, parseDotted(build))
		}
		return v, true
	}
	return v, false
}

func parseDotted(s string) (d dotted) {
	for part := range strings.SplitSeq(s, ".") {
		d = append(d, strings.TrimLeft(part, "0"))
	}

	for len(d) > 0 && d[len(d)-1] == "" { // 9 equals 9.0
		d = d[:len(d)-1]
	}
	return d
}

// compare orders two versions, and stops at the first suffix that only one of them has. Equality is
// therefore not transitive: 5.15 equals both 5.15-91 and 5.15-101. Don't use it to sort.
func (v version) compare(w version) int {
	c := v.number.compare(w.number)
	if c != 0 || (v.letter == "") != (w.letter == "") {
		return c
	}

	shared := min(len(v.builds), len(w.builds))
	return cmp.Or(strings.Compare(v.letter, w.letter), slices.CompareFunc(v.builds[:shared], w.builds[:shared], dotted.compare))
}

func (d dotted) compare(other dotted) int {
	return slices.CompareFunc(d, other, func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
	})
}

// version evaluates version(x).
func (e *env) version(n *ast.CallNode) any {
	if len(n.Arguments) != 1 {
		return e.fail(n, "version takes one argument, not %d", len(n.Arguments))
	}
	argument := n.Arguments[0]
	if _, isFraction := argument.(*ast.FloatNode); isFraction { // the parser has already turned 3.10 into 3.1
		return e.fail(argument, `put the version in quotes, as in version("3.10")`)
	}

	e.last = reading{}
	x := e.eval(argument)
	if k := kindOf(x); k != "" && k != isText && k != isNumber {
		return e.wrong(argument, k, isText)
	}

	var spelling string
	switch x := e.last.spelled(x).(type) {
	case *unknown:
		return e.pass(x, isVersion)
	case string:
		spelling = x
	case json.Number:
		spelling = string(x)
	case int64:
		spelling = strconv.FormatInt(x, 10)
	case float64:
		spelling = strconv.FormatFloat(x, 'f', -1, 64)
	}

	e.last = reading{}
	v, ok := parseVersion(spelling)
	if !ok {
		e.fail(argument, `%s is not a version; hint: write one such as "3.10"`, argument)
		return &unknown{cause: notVersion, node: argument}
	}

	// A host may report any text, but a literal must mean what it says.
	if _, isLiteral := argument.(*ast.StringNode); isLiteral && strings.ContainsAny(strings.Replace(spelling, v.read, "", 1), "0123456789") {
		return e.fail(argument, `version() would compare only %q of %s; hint: write just that, or compare the text with ==`, v.read, argument)
	}
	return v
}
