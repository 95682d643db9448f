package query

import (
	"math"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
)

// functions lists the supported functions, for the error message about an unknown one.
const functions = "has, version, len, any, all, none, one, count, filter, map, sum, min, max, abs, int, float, lower, upper and trim"

func (e *env) noFunction(n ast.Node, name string) any {
	return e.fail(n, "unknown function %s; note: the functions are %s", shorten(name, 40), functions)
}

// call evaluates has and version, the functions that expr does not provide.
func (e *env) call(n *ast.CallNode) any {
	f, ok := n.Callee.(*ast.IdentifierNode)
	switch {
	case !ok:
		return e.fail(n, `methods aren't supported; hint: write an operator, as in name startsWith "a"`)
	case f.Value == "version":
		return e.version(n)
	case f.Value != "has":
		return e.noFunction(n, f.Value)
	case len(n.Arguments) != 1 || !isPath(n.Arguments[0]):
		return e.fail(n, "has takes one field; hint: write has(data.gpu)")
	}

	u := firstUnknown(e.eval(n.Arguments[0]))
	if u != nil && u.cause != missing {
		return e.pass(u, isBool)
	}
	return u == nil
}

// isPath reports whether n is a name, # or a member.
func isPath(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.IdentifierNode, *ast.PointerNode, *ast.MemberNode:
		return true
	case *ast.ChainNode:
		return isPath(n.Node)
	}
	return false
}

// builtin evaluates a call to one of expr's built-in functions.
func (e *env) builtin(n *ast.BuiltinNode) any {
	switch n.Name {
	case "any", "all", "none", "one", "count", "filter", "map", "sum":
		return e.overItems(n)
	case "min", "max":
		return e.extreme(n)
	case "len", "abs", "int", "float", "lower", "upper", "trim":
		if len(n.Arguments) == 1 {
			return e.single(n, n.Arguments[0])
		}
		return e.fail(n, "%s takes one argument, not %d", n.Name, len(n.Arguments))
	}
	return e.noFunction(n, n.Name)
}

// single evaluates a function of one value.
func (e *env) single(n *ast.BuiltinNode, argument ast.Node) any {
	changes := map[string]func(string) string{
		"lower": strings.ToLower,
		"upper": strings.ToUpper,
		"trim":  strings.TrimSpace,
	}
	if change := changes[n.Name]; change != nil {
		v := e.as(isText, argument)
		if s, ok := v.(string); ok {
			return change(s)
		}
		return e.pass(v.(*unknown), isText)
	}

	v := e.eval(argument)
	if u := firstUnknown(v); u != nil && u.kind == "" {
		return e.pass(u, isNumber)
	}
	if n.Name == "len" {
		return e.length(v, argument)
	}

	// int and float also read the text of a number.
	if s, ok := v.(string); ok && n.Name != "abs" {
		v, ok = parseNumber(strings.TrimSpace(s))
		if !ok {
			return &unknown{cause: notNumeric, node: argument}
		}
	}
	if k := kindOf(v); k != isNumber {
		return e.wrong(argument, k, isNumber)
	}
	if u := firstUnknown(v); u != nil {
		return u
	}

	f, fraction := v.(float64)
	switch {
	case n.Name == "abs" && toFloat(v) < 0:
		return calculate("-", int64(0), v, n)
	case n.Name == "int" && fraction && math.Abs(f) >= 1<<63:
		return &unknown{cause: outOfRange, node: argument}
	case n.Name == "int" && fraction:
		return int64(f)
	}
	return v
}

// length returns the number of items, fields or characters of v, the value of argument.
func (e *env) length(v any, argument ast.Node) any {
	switch v := v.(type) {
	case string:
		return int64(utf8.RuneCountInString(v))
	case []any:
		return int64(len(v))
	case map[string]any:
		return int64(len(v))
	}

	switch k := kindOf(v); k {
	case isText, isList, isObject:
		return e.pass(v.(*unknown), isNumber)
	default:
		e.fail(argument, "%s is %s, but len takes a list, a string or an object", argument, k)
		return &unknown{cause: mismatch, node: argument, got: k, want: isList}
	}
}

// extreme evaluates min and max, whose arguments are numbers and lists of numbers.
func (e *env) extreme(n *ast.BuiltinNode) any {
	if len(n.Arguments) == 0 {
		return e.fail(n, "%s takes numbers or a list of them", n.Name)
	}

	var best any
	for _, argument := range n.Arguments {
		v := e.eval(argument)
		if u := firstUnknown(v); u != nil && u.mayHaveNumbers() {
			return e.pass(u, isNumber)
		}

		numbers, isItems := v.([]any)
		if k := kindOf(v); !isItems && k != isNumber {
			e.fail(argument, "%s is %s, but a number or a list of them is needed here", argument, k)
			return &unknown{cause: mismatch, node: argument, got: k, want: isNumber}
		}
		if !isItems {
			numbers = []any{v}
		}

		for _, x := range numbers {
			e.steps--
			x, ok := fromJSON(x)
			switch {
			case !ok:
				return &unknown{cause: outOfRange, node: argument}
			case kindOf(x) != isNumber:
				return &unknown{cause: badItem, node: argument}
			case best == nil || (compare(x, best) > 0) == (n.Name == "max"):
				best = x
			}
		}
	}

	if best == nil { // all the lists were empty
		return &unknown{cause: missing, node: n}
	}
	if e.steps < 0 {
		return &unknown{cause: exhausted, node: n}
	}
	return best
}

// mayHaveNumbers reports whether the unknown value can be a number or a list of numbers.
func (u *unknown) mayHaveNumbers() bool {
	return u.kind == "" || u.kind == isNumber || u.kind == isList
}

// spoils reports whether a single item with the unknown value u makes the whole result of the given
// list function unknown.
func (u *unknown) spoils(function string) bool {
	if u.cause == exhausted {
		return true
	}

	switch function {
	case "map", "sum":
		return true
	case "count", "filter":
		return undecided(u)
	}
	return false
}

// overItems evaluates a function that applies a term to each item of a list, such as any, filter or
// sum.
func (e *env) overItems(n *ast.BuiltinNode) any {
	body := ast.Node(&ast.PointerNode{}) // count and sum use # if there is no term
	body.SetLocation(n.Location())
	if len(n.Arguments) > 1 {
		body = n.Arguments[1].(*ast.PredicateNode).Node // the parser always wraps the term in a PredicateNode
	}

	each := func() any { return e.as(isBool, body) }
	result := isBool
	switch n.Name {
	case "map":
		each = func() any { return e.eval(body) }
		result = isList
	case "sum":
		each = func() any { return e.as(isNumber, body) }
		result = isNumber
	case "filter":
		result = isList
	case "count":
		result = isNumber
	}

	list := e.as(isList, n.Arguments[0])
	item, index := e.item, e.index // save the item of an enclosing list function
	defer func() { e.item, e.index = item, index }()

	// While the source is checked, the term is evaluated once, for an item of any kind.
	if e.check != nil {
		u := &unknown{cause: notFetched, node: n}
		e.item = u
		each()
		return e.pass(u, result)
	}

	items, ok := list.([]any)
	if !ok {
		return list
	}

	var chosen []any   // items for which the term is true
	var doubt *unknown // the first item for which it is unknown
	total := any(int64(0))
	for i, x := range items {
		e.item = x
		e.index = i
		v := each()
		u := firstUnknown(v)
		if u != nil && doubt == nil {
			doubt = u
		}

		switch {
		case u != nil && u.spoils(n.Name):
			return u
		case n.Name == "map":
			chosen = append(chosen, v)
		case n.Name == "sum":
			total = calculate("+", total, v, n)
			if firstUnknown(total) != nil {
				return total
			}
		case v == true:
			chosen = append(chosen, x)
		}

		switch { // stop as soon as the answer is certain
		case v == true && n.Name == "any", v == false && n.Name == "all":
			return v
		case v == true && n.Name == "none", len(chosen) > 1 && n.Name == "one":
			return false
		}
	}

	switch n.Name {
	case "map", "filter":
		return chosen
	case "sum":
		return total
	case "count":
		return int64(len(chosen))
	}
	if doubt != nil {
		return doubt
	}
	if n.Name == "one" {
		return len(chosen) == 1
	}
	return n.Name == "all" || n.Name == "none"
}
