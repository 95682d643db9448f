package query

import (
	"fmt"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// maxSteps bounds the work on one node. A step is the evaluation of a term, the comparison of an item, or the
// reading of some characters. It takes about 50 ns.
const maxSteps = 1 << 20

// charsPerStep is how many characters of a text count as a step. Functions read a text at most a few times.
const charsPerStep = 64

// env is the state of one evaluation.
type env struct {
	n        *Node
	item     any // the value of # in a condition on a list's items, before fromJSON
	index    int // the value of #index
	steps    int // the remaining budget of steps
	patterns map[ast.Node]*pattern
	check    *check // non-nil while compile is checking the source

	last reading // the last value that the current operand read
	left reading // during a comparison, the last value that the left operand read
}

// pass propagates the unknown operand u as the value of the enclosing term. While the source is
// being checked, it also marks the value with k, the kind that the term would have.
func (e *env) pass(u *unknown, k kind) any {
	if e.check == nil || u.kind == k {
		return u
	}

	typed := *u
	typed.kind = k
	return &typed
}

// wrong reports that the operand n has the kind got instead of want. This is a compile error while
// the source is being checked, and otherwise yields an unknown value.
func (e *env) wrong(n ast.Node, got, want kind) any {
	hint := ""
	if got == isText && want == isBool {
		hint = "; hint: compare it, as in name == \"n1\""
	}
	e.fail(n, "%s is %s, but %s is needed here%s", n, got, want, hint)
	return &unknown{cause: mismatch, node: n, got: got, want: want}
}

// as evaluates n and checks that its value has the kind want. If it doesn't, the result is unknown.
func (e *env) as(want kind, n ast.Node) any {
	v := e.eval(n)
	if got := kindOf(v); got != want && got != "" {
		return e.wrong(n, got, want)
	}
	return v
}

// chain evaluates the left part of a chain such as a and b and c, or a.b.c. It doesn't count as a
// level of nesting, so a chain may be longer than MaxDepth.
func (e *env) chain(n ast.Node) any {
	if e.check == nil {
		return e.eval(n)
	}
	e.check.depth--
	defer func() { e.check.depth++ }()
	return e.eval(n)
}

// eval returns the value of the term n for the node e.n.
func (e *env) eval(n ast.Node) any {
	if c := e.check; c != nil {
		c.terms++
		c.depth++
		defer func() { c.depth-- }()

		switch {
		case c.terms > MaxTerms:
			return e.fail(n, tooManyTerms)
		case c.depth > MaxDepth:
			return e.fail(n, "nested more than %d levels deep; hint: simplify it", MaxDepth)
		}
	}

	e.steps--
	if e.steps < 0 {
		return &unknown{cause: exhausted, node: n}
	}

	switch n := n.(type) {
	case *ast.NilNode:
		return nil
	case *ast.BoolNode:
		return n.Value
	case *ast.IntegerNode:
		return int64(n.Value)
	case *ast.FloatNode:
		v, ok := numberOf(n.Value)
		if !ok {
			e.fail(n, tooLarge)
		}
		return v
	case *ast.StringNode:
		return n.Value
	case *ast.IdentifierNode:
		return e.name(n)
	case *ast.PointerNode:
		return e.pointer(n)
	case *ast.MemberNode:
		return e.member(n)
	case *ast.ChainNode: // a?.b is the same as a.b, because a is always allowed to be missing
		return e.chain(n.Node)
	case *ast.UnaryNode:
		return e.unary(n)
	case *ast.BinaryNode:
		return e.binary(n)
	case *ast.ConditionalNode:
		return e.conditional(n)
	case *ast.ArrayNode:
		return e.array(n)
	case *ast.CallNode:
		return e.call(n)
	case *ast.BuiltinNode:
		return e.builtin(n)
	case *ast.SliceNode:
		return e.fail(n, "slices aren't supported; hint: index a list, or use filter")
	case *ast.MapNode, *ast.BytesNode:
		return e.fail(n, "only strings, numbers, true, false, nil and [lists] can be written here")
	}
	return e.fail(n, "variables and semicolons aren't supported; hint: write one condition")
}

// name returns the value of a name that every node has.
func (e *env) name(n *ast.IdentifierNode) any {
	switch n.Value {
	case "name":
		return e.read(e.n.Name, n)
	case "slots":
		return int64(e.n.Slots)
	case "free":
		return int64(e.n.Free)
	case "role":
		roles := make([]any, len(e.n.Role))
		for i, r := range e.n.Role {
			roles[i] = r
		}
		return roles
	case "data", "facts":
		if !e.n.Known {
			return &unknown{cause: notFetched, node: n}
		}
		if n.Value == "data" {
			return e.read(e.n.Data, n)
		}
		return e.read(e.n.Facts, n)
	}

	name := shorten(n.Value, 40)
	lower := strings.ToLower(name)
	instead := map[string]string{"roles": "role", "null": "nil", "none": "nil"}[lower]
	if strings.Contains(" name role data facts slots free true false nil ", " "+lower+" ") {
		instead = lower
	}
	if instead != "" {
		return e.fail(n, "unknown name %s; hint: write %s", name, instead)
	}
	return e.fail(n, "unknown name %[1]s; hint: write data.%[1]s or facts.%[1]s, or \"%[1]s\" for a string", name)
}

// read converts x, an element of a document or a list, to a value. It also records x in e.last.
func (e *env) read(x any, n ast.Node) any {
	if u, is := x.(*unknown); is {
		return u
	}

	v, ok := fromJSON(x)
	if !ok {
		return &unknown{cause: outOfRange, node: n}
	}

	if s, ok := v.(string); ok {
		e.steps -= len(s) / charsPerStep
	}
	e.last = reading{exists: true, value: v, written: x}
	return v
}

// pointer returns an item or its index. The parser allows # only in a condition on items.
func (e *env) pointer(n *ast.PointerNode) any {
	switch n.Name {
	case "":
		return e.read(e.item, n)
	case "index":
		return int64(e.index)
	}
	return e.fail(n, "unknown name #%s; hint: write # for the item, or #index", shorten(n.Name, 40))
}

// member returns a field of an object or an item of a list. Negative indexes count from the end.
func (e *env) member(n *ast.MemberNode) any {
	base := e.chain(n.Node)
	key := e.eval(n.Property)
	if u := firstUnknown(base); u != nil {
		if u.cause == missing {
			return &unknown{cause: missing, node: n}
		}
		return e.pass(u, "")
	}
	if u := firstUnknown(key); u != nil {
		return e.pass(u, "")
	}

	var x any
	ok := false
	switch base := base.(type) {
	case map[string]any:
		if k, is := key.(string); is {
			x, ok = base[k]
		}
	case []any:
		i, is := key.(int64)
		if i < 0 {
			i += int64(len(base))
		}
		if is && i >= 0 && i < int64(len(base)) {
			x, ok = base[i], true
		}
		if !is {
			e.fail(n, "%s is a list and has no fields", n.Node)
		}
	default:
		e.fail(n, "%s is %s and has no fields", n.Node, kindOf(base))
	}

	if !ok {
		return &unknown{cause: missing, node: n}
	}
	return e.read(x, n)
}

// not negates a boolean. Unknown stays unknown.
func not(v any) any {
	if b, ok := v.(bool); ok {
		return !b
	}
	return v
}

func isNot(n *ast.UnaryNode) bool { return n.Operator == "not" || n.Operator == "!" }

func (e *env) unary(n *ast.UnaryNode) any {
	if isNot(n) {
		return not(e.as(isBool, n.Node))
	}
	v := e.as(isNumber, n.Node)
	if u := firstUnknown(v); u != nil {
		return e.pass(u, isNumber)
	}
	return calculate(n.Operator, int64(0), v, n)
}

// junction evaluates "and" if stop is false, and "or" if stop is true. stop is the operand value
// that decides the result on its own.
func (e *env) junction(n *ast.BinaryNode, stop bool) any {
	a := e.chain(n.Left)
	if got := kindOf(a); got != isBool && got != "" {
		a = e.wrong(n.Left, got, isBool)
	}
	if a == stop && e.check == nil {
		return a
	}

	b := e.as(isBool, n.Right)
	if u := firstUnknown(a); u != nil && b != stop {
		return e.pass(u, isBool)
	}
	return b
}

// conditional evaluates cond ? a : b. The result is unknown if cond is unknown.
func (e *env) conditional(n *ast.ConditionalNode) any {
	v := e.as(isBool, n.Cond)
	if e.check != nil {
		return common(e.eval(n.Exp1), e.eval(n.Exp2), n)
	}

	switch v {
	case true:
		return e.eval(n.Exp1)
	case false:
		return e.eval(n.Exp2)
	}
	return v
}

// common returns the compile-time value of a term that evaluates to either a or b. The value is
// unknown, but has a kind if a and b have the same kind.
func common(a, b any, n ast.Node) any {
	u := &unknown{cause: notFetched, node: n}
	if kindOf(a) == kindOf(b) {
		u.kind = kindOf(a)
	}
	return u
}

// array evaluates a list literal. The result is unknown if any item is unknown.
func (e *env) array(n *ast.ArrayNode) any {
	items := make([]any, len(n.Nodes))
	for i, node := range n.Nodes {
		items[i] = e.eval(node)
	}

	if u := firstUnknown(items...); u != nil {
		return e.pass(u, isList)
	}
	return items
}

// fail records a compile error at n, if the source is being checked and has no error yet. Syntax
// nodes in args are printed as source text. It returns an unknown value without a kind, so that it
// causes no further errors.
func (e *env) fail(n ast.Node, format string, args ...any) any {
	if e.check != nil && e.check.err == nil {
		for i, a := range args {
			if operand, ok := a.(ast.Node); ok {
				args[i] = source(operand)
			}
		}
		e.check.err = errorAt(e.check.source, n.Location().From, fmt.Sprintf(format, args...))
	}
	return &unknown{cause: notFetched, node: n}
}

// source returns the source of n, shortened.
func source(n ast.Node) string { return shorten(oneLine(n.String()), 80) }

func shorten(s string, most int) string {
	if r := []rune(s); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return s
}
