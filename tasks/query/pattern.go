package query

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// maxPatternSize bounds the size of a pattern, in which x{1000} counts as 1000
// characters. maxDynamicPattern bounds the length of a pattern that is not a constant.
const (
	maxPatternSize    = 5000
	maxDynamicPattern = 256
)

var errPatternSize = errors.New("the pattern is too large; hint: use smaller repeat counts")

// pattern is a compiled regular expression with its estimated size. The matching time per byte of
// text is proportional to that size.
type pattern struct {
	re   *regexp.Regexp
	size int
}

func compilePattern(s string) (*pattern, error) {
	tree, err := syntax.Parse(s, syntax.Perl)
	if err != nil {
		return nil, err
	}

	size := patternSize(tree)
	if size > maxPatternSize {
		return nil, errPatternSize
	}

	re, err := regexp.Compile(s)
	if err != nil {
		return nil, err
	}
	return &pattern{re: re, size: size}, nil
}

// patternSize estimates the number of instructions of re. The parser allows nested
// repetitions only up to a product of 1000.
func patternSize(re *syntax.Regexp) int {
	size := 1 + len(re.Rune)
	if re.Op == syntax.OpCharClass {
		size = 1
	}
	for _, sub := range re.Sub {
		size += patternSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(re.Min, re.Max, 0) + 1
	}
	return size
}

// matches searches a, the value of the left operand, with the pattern b. A constant pattern is compiled with the
// query.
func (e *env) matches(n *ast.BinaryNode, a, b any) any {
	p := e.patterns[n]
	if s, ok := n.Right.(*ast.StringNode); ok && e.check != nil {
		p, err := compilePattern(s.Value)
		if err != nil {
			return e.fail(s, "%s", strings.Replace(err.Error(), "error parsing regexp: ", "invalid regular expression (Go syntax): ", 1))
		}
		e.patterns[n] = p
	}

	if u := firstUnknown(a, b); u != nil {
		return e.pass(u, isBool)
	}

	if p == nil {
		source := b.(string)
		e.steps -= 200 * len(source)
		var err error
		if len(source) <= maxDynamicPattern && e.steps >= 0 {
			p, err = compilePattern(source)
		}
		if e.steps >= 0 && (p == nil || err != nil) {
			return &unknown{cause: badPattern, node: n.Right}
		}
	}

	// In the worst case, the time of a search is linear in the length of the text and in the size of the pattern.
	if p != nil {
		e.steps -= p.size*10 + len(a.(string))*p.size/4
	}

	if e.steps < 0 {
		return &unknown{cause: exhausted, node: n}
	}
	return p.re.MatchString(a.(string))
}
