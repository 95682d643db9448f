package query

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
)

func isAnd(op string) bool { return op == "and" || op == "&&" }
func isOr(op string) bool  { return op == "or" || op == "||" }

// binary evaluates an operator with two operands.
func (e *env) binary(n *ast.BinaryNode) any {
	op := n.Operator
	if isAnd(op) || isOr(op) {
		return e.junction(n, isOr(op))
	}

	isComparison := !strings.Contains("+-**/%^??..", op)
	if u, ok := n.Left.(*ast.UnaryNode); ok && isNot(u) && isComparison {
		what := source(&ast.BinaryNode{Operator: op, Left: u.Node, Right: n.Right})
		return e.fail(u, "%s binds tighter than %s; hint: write %s(%s)", u.Operator, op, strings.Replace(u.Operator, "not", "not ", 1), what)
	}

	if e.check != nil && op == "-" {
		if key, ok := hyphenatedKey(n); ok {
			return e.fail(n, "a hyphen means minus here; hint: write %s", key)
		}
	}

	e.last = reading{}
	a := e.chain(n.Left)
	if op == "??" {
		return e.coalesce(n, a)
	}
	left := e.last

	e.last = reading{}
	b := e.eval(n.Right)
	e.left = left

	if isComparison && op != "in" && (kindOf(a) == isVersion) != (kindOf(b) == isVersion) {
		e.fail(n, `a version can only be compared with a version; hint: write version(data.x) %s version("3.10")`, op)
	}

	switch op {
	case "+", "-", "*", "/", "%", "**", "^":
		return e.arithmetic(n, a, b)
	case "==", "!=":
		return e.equality(n, left.spelled(a), e.last.spelled(b))
	case "<", "<=", ">", ">=":
		return e.order(n, a, b)
	case "in":
		return e.in(n, left.spelled(a), b)
	case "contains", "startsWith", "endsWith", "matches":
		return e.texts(n, a, b)
	case "..":
		return e.fail(n, "ranges aren't supported; hint: write data.n >= 1 and data.n <= 9")
	}
	return e.fail(n, "operator %s isn't supported", op)
}

// coalesce evaluates a ?? b, which is b if a is missing or null, and otherwise a.
func (e *env) coalesce(n *ast.BinaryNode, a any) any {
	if e.check != nil {
		return common(a, e.eval(n.Right), n)
	}

	if u := firstUnknown(a); a == nil || u != nil && u.cause == missing {
		return e.eval(n.Right)
	}
	return a
}

// result returns b, the answer of a comparison. It returns an unknown value instead if the
// evaluation has run out of steps.
func (e *env) result(b bool, n ast.Node) any {
	if e.steps < 0 {
		return &unknown{cause: exhausted, node: n}
	}
	return b
}

func (e *env) equality(n *ast.BinaryNode, a, b any) any {
	k, l := kindOf(a), kindOf(b)
	bothKnown := k != "" && l != ""
	hasNull := k == isNull || l == isNull
	if bothKnown && !hasNull && k != l {
		e.fail(n, "%s is %s and %s is %s, so they are never equal", n.Left, k, n.Right, l)
	}

	if u := firstUnknown(a, b); u != nil {
		return e.pass(u, isBool)
	}
	return e.result(e.equal(a, b) == (n.Operator == "=="), n)
}

func isOrdered(k kind) bool { return k == isNumber || k == isText || k == isVersion }

// order evaluates <, <=, > and >= for numbers, strings and versions.
func (e *env) order(n *ast.BinaryNode, a, b any) any {
	k, l := kindOf(a), kindOf(b)
	switch {
	case k != "" && !isOrdered(k):
		e.fail(n, "%s is %s, but %s compares numbers or strings", n.Left, k, n.Operator)
	case l != "" && !isOrdered(l):
		e.fail(n, "%s is %s, but %s compares numbers or strings", n.Right, l, n.Operator)
	case k != l && k != "" && l != "":
		e.fail(n, "%s is %s and %s is %s, but %s compares two numbers or two strings", n.Left, k, n.Right, l, n.Operator)
	}

	if u := firstUnknown(a, b); u != nil {
		return e.pass(u, isBool)
	}

	// If the left operand is a literal, blame a mismatch on the right operand.
	_, isString := n.Left.(*ast.StringNode)
	_, isInteger := n.Left.(*ast.IntegerNode)
	leftIsLiteral := isString || isInteger
	switch {
	case k == l && isOrdered(k):
	case isOrdered(k) && (!isOrdered(l) || leftIsLiteral):
		return &unknown{cause: mismatch, node: n.Right, got: l, want: k}
	case isOrdered(l):
		return &unknown{cause: mismatch, node: n.Left, got: k, want: l}
	default:
		return &unknown{cause: mismatch, node: n.Left, got: k, want: isNumber}
	}

	c := compare(a, b)
	switch n.Operator {
	case "<":
		return c < 0
	case "<=":
		return c <= 0
	case ">":
		return c > 0
	}
	return c >= 0
}

// in looks for a value in a list, or for a key in an object.
func (e *env) in(n *ast.BinaryNode, a, b any) any {
	switch k := kindOf(b); k {
	case "", isList, isObject:
	case isText:
		e.fail(n, "%s is %s, but in takes a list or an object; hint: for strings, use contains", n.Right, k)
	default:
		e.fail(n, "%s is %s, but in takes a list or an object", n.Right, k)
	}

	if u := firstUnknown(a, b); u != nil {
		return e.pass(u, isBool)
	}

	switch b := b.(type) {
	case map[string]any:
		key, ok := a.(string)
		if !ok {
			return e.wrong(n.Left, kindOf(a), isText)
		}
		_, found := b[key]
		return found
	case []any:
		found := slices.ContainsFunc(b, func(item any) bool { return e.steps < 0 || e.equal(a, item) })
		return e.result(found, n)
	}
	return &unknown{cause: mismatch, node: n.Right, got: kindOf(b), want: isList}
}

// texts compares two strings, or searches one for a pattern.
func (e *env) texts(n *ast.BinaryNode, a, b any) any {
	if k := kindOf(a); k == isList {
		e.fail(n, `%s is %s, but %s compares strings; hint: for lists, write "x" in %s`, n.Left, k, n.Operator, n.Left)
	}

	sides := []struct {
		node ast.Node
		v    any
	}{
		{n.Left, a},
		{n.Right, b},
	}
	for _, operand := range sides {
		if k := kindOf(operand.v); k != isText && k != "" {
			return e.wrong(operand.node, k, isText)
		}
	}

	if n.Operator == "matches" {
		return e.matches(n, a, b)
	}

	if u := firstUnknown(a, b); u != nil {
		return e.pass(u, isBool)
	}

	s, t := a.(string), b.(string)
	switch n.Operator {
	case "contains":
		return strings.Contains(s, t)
	case "startsWith":
		return strings.HasPrefix(s, t)
	}
	return strings.HasSuffix(s, t)
}

// arithmetic calculates with numbers. It also joins strings.
func (e *env) arithmetic(n *ast.BinaryNode, a, b any) any {
	k, l := kindOf(a), kindOf(b)
	want := isNumber
	hasText := k == isText || k == "" && l == isText
	if n.Operator == "+" && hasText {
		want = isText
	}

	switch {
	case k != want && k != "":
		return e.wrong(n.Left, k, want)
	case l != want && l != "":
		return e.wrong(n.Right, l, want)
	}

	if u := firstUnknown(a, b); u != nil {
		if k == "" && l == "" && n.Operator == "+" {
			want = ""
		}
		return e.pass(u, want)
	}

	if want == isText {
		return a.(string) + b.(string)
	}
	return calculate(n.Operator, a, b, n)
}
