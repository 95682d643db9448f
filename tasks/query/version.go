package query

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/expr-lang/expr/ast"
)

// version is the value of version(x): the decimal digits of each component, without leading zeros.
// Components are kept as text, so that a date or a build number of any length fits.
type version []string

// versionNumbers finds the first dotted number, as in v1.2.3-rc1 or "Python 3.10.4".
var versionNumbers = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[0-9]+(\.[0-9]+)*`) })

func parseVersion(s string) (v version, ok bool) {
	numbers := versionNumbers().FindString(s)
	for part := range strings.SplitSeq(numbers, ".") {
		v = append(v, strings.TrimLeft(part, "0"))
	}

	for len(v) > 0 && v[len(v)-1] == "" { // 9 equals 9.0
		v = v[:len(v)-1]
	}
	return v, numbers != ""
}

func (v version) compare(w version) int {
	for i := range min(len(v), len(w)) {
		if c := cmp.Or(cmp.Compare(len(v[i]), len(w[i])), strings.Compare(v[i], w[i])); c != 0 {
			return c
		}
	}
	return cmp.Compare(len(v), len(w))
}

// version evaluates version(x).
func (e *env) version(n *ast.CallNode) any {
	if len(n.Arguments) != 1 {
		return e.fail(n, "version wants one argument, not %d", len(n.Arguments))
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
		e.fail(argument, `%s is not a version; write one such as "3.10"`, argument)
		return &unknown{cause: notVersion, node: argument}
	}
	return v
}
