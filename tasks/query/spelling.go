package query

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// The flag -data KEY=VALUE stores rack=4 as a number but rack=4b as a string. The author of a query
// shouldn't have to know which it is, so a number or a boolean in a document equals the string that
// spells it.

// spells reports whether x is the string form of y, which must be a number or a boolean.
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

// spelled returns v in its original spelling if v is the number that r read from a document, and
// otherwise returns v unchanged. The spelling matters because the version 3.10 is not "3.1".
func (r reading) spelled(v any) any {
	if number, ok := r.written.(json.Number); ok && v == r.value {
		return number
	}
	return v
}

// equalsBySpelling compares two values of different kinds, x from the left operand and y from the
// right. They are equal if one was read from a document and the other is the string that spells it.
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
