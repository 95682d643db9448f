package query

import (
	"fmt"

	"github.com/expr-lang/expr/ast"
)

// Node contains the properties of a node that a query can test.
type Node struct {
	Name  string
	Role  []string
	Data  any  // from Decode or package json: map[string]any, []any, string, float64 or json.Number, bool, nil
	Facts any  // the same types as Data
	Slots int  // the number of tasks that it can run at the same time
	Free  int  // the number of free slots
	Known bool // Data and Facts have been fetched; until then, terms that use them are unknown
}

// compiled is a parsed and checked expression. It is immutable.
type compiled struct {
	source   string
	root     ast.Node
	patterns map[ast.Node]*pattern // the constant patterns, keyed by their matches operator
}

// check is the state of the compile-time check. The check evaluates each term once against a node
// whose documents aren't fetched, to find terms that have the wrong kind on every node.
type check struct {
	source string
	terms  int   // evaluated so far
	depth  int   // the current nesting depth
	err    error // the first error found
}

// compile parses and checks src, and returns the kind of its result. want is the required kind, or
// empty to accept any.
func compile(src string, want kind) (c *compiled, k kind, err error) {
	c = &compiled{source: src, patterns: map[ast.Node]*pattern{}}
	c.root, err = parse(src)
	if err != nil {
		return nil, "", err
	}

	e := &env{n: &Node{}, steps: maxSteps, patterns: c.patterns, check: &check{source: src}}
	k = kindOf(e.eval(c.root))
	if want != "" && k != want && k != "" {
		e.wrong(c.root, k, want)
	}
	return c, k, e.check.err
}

// on returns the state for evaluating c against n.
func (c *compiled) on(n *Node) *env { return &env{n: n, steps: maxSteps, patterns: c.patterns} }

// String returns the source.
func (c *compiled) String() string { return c.source }

// Query is a compiled condition. It is immutable, and safe for concurrent use.
type Query struct{ *compiled }

// Compile compiles src, which must be boolean. An error is one line, which usually says
// where the source is wrong and what to write instead.
func Compile(src string) (*Query, error) {
	c, _, err := compile(src, isBool)
	if err != nil {
		return nil, err
	}
	return &Query{c}, nil
}

// Match reports whether q is true for n, and neither false nor unknown. It does not change n.
func (q *Query) Match(n *Node) bool { return q.on(n).as(isBool, q.root) == true }

// Preference is a compiled expression that ranks nodes. It is immutable, and safe for concurrent
// use.
type Preference struct{ *compiled }

// CompilePreference compiles src, which must be boolean or a number.
func CompilePreference(src string) (*Preference, error) {
	c, k, err := compile(src, "")
	if err != nil {
		return nil, err
	}

	if k != "" && k != isBool && k != isNumber {
		what := fmt.Sprintf("%s is %s, but a preference must be a number or a condition", source(c.root), k)
		return nil, errorAt(src, c.root.Location().From, what)
	}
	return &Preference{c}, nil
}

// Score ranks n; larger scores come first. It is the value of a number, 1 for true, and 0
// for everything else, including unknown. It is never NaN or infinite.
func (p *Preference) Score(n *Node) float64 {
	switch v := p.on(n).eval(p.root).(type) {
	case int64, float64:
		return toFloat(v)
	case bool:
		if v {
			return 1
		}
	}
	return 0
}
