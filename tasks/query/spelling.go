package query

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// The flag -data KEY=VALUE makes a number of rack=4, and a string of rack=4b. The author of a query need not know which. So a
// number or a boolean in a document equals the string that spells it.

// spells reports whether x is a string, and the spelling of y.
func spells(x, y any) bool {
	text, isText := x.(string)
	if !isText {
		return false
	}

	switch y := y.(type) {
	case json.Number:
		return text == string(y)
	case bool:
		return text == strconv.FormatBool(y)
	case int:
		return text == strconv.Itoa(y)
	case int64:
		return text == strconv.FormatInt(y, 10)
	case float64:
		return text == strconv.FormatFloat(y, 'f', -1, 64)
	}
	return false
}

// reading is the last value that an operand has read from a document.
type reading struct {
	exists  bool
	value   any
	written any // as it is in the document
}

// spelled returns the value of the operand. A number keeps its spelling, because the version 3.10 is not "3.1".
func (r reading) spelled(v any) any {
	if number, ok := r.written.(json.Number); ok && v == r.value {
		return number
	}
	return v
}

// equalsBySpelling compares parts of the left and the right operand that differ in their kinds.
func (e *env) equalsBySpelling(x, y any) bool {
	return e.left.exists && spells(y, x) || e.last.exists && spells(x, y)
}

// hyphenatedKey recognises data.instance-type, which the parser reads as a subtraction of the unknown name type.
// It returns the form that works: data["instance-type"].
func hyphenatedKey(n *ast.BinaryNode) (advice string, ok bool) {
	var parts []string
	var left ast.Node = n
	for {
		b, isBinary := left.(*ast.BinaryNode)
		if !isBinary {
			break
		}

		word, isWord := b.Right.(*ast.IdentifierNode)
		if b.Operator != "-" || !isWord {
			return "", false
		}
		parts = append(parts, word.Value)
		left = b.Left
	}

	field, isField := left.(*ast.MemberNode)
	if !isField || !slices.ContainsFunc(parts, func(word string) bool { return word != "slots" && word != "free" }) {
		return "", false
	}
	first, isKey := field.Property.(*ast.StringNode)
	if !isKey {
		return "", false
	}

	parts = append(parts, first.Value)
	slices.Reverse(parts)
	return source(field.Node) + "[" + strconv.Quote(strings.Join(parts, "-")) + "]", true
}
