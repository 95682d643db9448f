package query

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// A value is nil, a bool, an int64, a float64, a string, a []any, a map[string]any, a version or an *unknown.

// kind is the type of a value, written with its article for use in messages such as "is a string".
// It is empty if the type isn't known.
type kind string

const (
	isNull   kind = "null"
	isBool   kind = "a boolean"
	isNumber kind = "a number"
	isText   kind = "a string"
	isList   kind = "a list"
	isObject kind = "an object"

	isVersion kind = "a version"
)

func kindOf(v any) kind {
	switch v := v.(type) {
	case nil:
		return isNull
	case bool:
		return isBool
	case int64, float64, json.Number:
		return isNumber
	case string:
		return isText
	case []any:
		return isList
	case version:
		return isVersion
	case *unknown:
		return v.kind
	}
	return isObject
}

// cause says why a value is unknown.
type cause string

const (
	missing    cause = "is missing"
	notFetched cause = "is not fetched yet" // the node's document hasn't been fetched
	mismatch   cause = "is of the wrong kind"
	divByZero  cause = "divides by zero"
	outOfRange cause = "is out of range" // arithmetic overflow, or not a finite number
	badPattern cause = "is not a valid pattern"
	notNumeric cause = "is not a string with a number"
	notVersion cause = "is not a version"
	badItem    cause = "has an item that is not a number"
	exhausted  cause = "is too expensive to evaluate" // the evaluation exceeded maxSteps
)

// unknown is the result of a term that has no value. It records why.
type unknown struct {
	cause     cause
	node      ast.Node // the term that caused it
	got, want kind     // set for a mismatch
	kind      kind     // the kind that the value would have, as far as the compiler knows
}

// undecided reports whether v is unknown because the documents aren't fetched or the evaluation ran
// out of steps, rather than because of the node's data. No function may treat such a value as an
// answer.
func undecided(v any) bool {
	u, ok := v.(*unknown)
	return ok && (u.cause == notFetched || u.cause == exhausted)
}

// firstUnknown returns the first unknown value, or nil.
func firstUnknown(values ...any) *unknown {
	for _, v := range values {
		if u, ok := v.(*unknown); ok {
			return u
		}
	}
	return nil
}

// Decode decodes a document for Node.Data or Node.Facts. It returns nil if the document is not JSON.
func Decode(document []byte) any {
	d := json.NewDecoder(bytes.NewReader(document))
	d.UseNumber() // a float64 cannot hold every integer

	var x any
	if err := d.Decode(&x); err != nil {
		return nil
	}
	return x
}

// fromJSON converts a decoded JSON value to the evaluator's representation. ok is false if x isn't
// a JSON value, or is a number that is too large.
func fromJSON(x any) (v any, ok bool) {
	switch x := x.(type) {
	case nil, bool, string, int64, []any, map[string]any, version:
		return x, true
	case int:
		return int64(x), true
	case float64:
		return numberOf(x)
	case json.Number:
		return parseNumber(string(x))
	}
	return nil, false
}

// numberOf converts f to an int64 if it is a whole number of at most 2^53, above which a float64
// can't represent every integer. Otherwise it returns f. ok is false if f is infinite or NaN.
func numberOf(f float64) (v any, ok bool) {
	const exact = 1 << 53
	if f == math.Trunc(f) && math.Abs(f) <= exact {
		return int64(f), true
	}
	return f, !math.IsInf(f, 0) && !math.IsNaN(f)
}

// parseNumber parses a JSON number.
func parseNumber(s string) (v any, ok bool) {
	if i, err := strconv.ParseInt(s, 10, 64); err == nil {
		return i, true
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil {
		return nil, false
	}
	return numberOf(f)
}

func toFloat(number any) float64 {
	if i, ok := number.(int64); ok {
		return float64(i)
	}
	return number.(float64)
}

// compare orders two numbers, strings or versions. It does not round numbers.
func compare(a, b any) int {
	if v, ok := a.(version); ok {
		return v.compare(b.(version))
	}
	if s, ok := a.(string); ok {
		return strings.Compare(s, b.(string))
	}

	i, aIsWhole := a.(int64)
	j, bIsWhole := b.(int64)
	if aIsWhole && bIsWhole {
		return cmp.Compare(i, j)
	}
	return exact(a).Cmp(exact(b))
}

func exact(number any) *big.Float {
	if i, ok := number.(int64); ok {
		return new(big.Float).SetInt64(i)
	}
	return big.NewFloat(number.(float64))
}

// equal compares two values of any kind, lists and objects by their contents. The result is not valid if
// e.steps is negative afterwards.
func (e *env) equal(x, y any) bool {
	e.steps--
	if e.steps < 0 {
		return false
	}

	a, aIsValid := fromJSON(x)
	b, bIsValid := fromJSON(y)
	if !aIsValid || !bIsValid || kindOf(a) != kindOf(b) {
		return e.equalsBySpelling(x, y)
	}

	switch a := a.(type) {
	case int64, float64, version:
		return compare(a, b) == 0
	case []any:
		return slices.EqualFunc(a, b.([]any), e.equal)
	case map[string]any:
		return maps.EqualFunc(a, b.(map[string]any), e.equal)
	}
	return a == b
}

// calculate returns a op b for two numbers. Results of integers are integers, except for / and **.
func calculate(op string, a, b any, node ast.Node) any {
	x, y := toFloat(a), toFloat(b)
	if y == 0 && (op == "/" || op == "%") {
		return &unknown{cause: divByZero, node: node}
	}

	i, aIsWhole := a.(int64)
	j, bIsWhole := b.(int64)
	if aIsWhole && bIsWhole && strings.Contains("+-*%", op) {
		r := new(big.Int)
		switch p, q := big.NewInt(i), big.NewInt(j); op {
		case "+":
			r.Add(p, q)
		case "-":
			r.Sub(p, q)
		case "*":
			r.Mul(p, q)
		case "%":
			r.Rem(p, q)
		}

		if !r.IsInt64() {
			return &unknown{cause: outOfRange, node: node}
		}
		return r.Int64()
	}

	switch op {
	case "+":
		x += y
	case "-":
		x -= y
	case "*":
		x *= y
	case "/":
		x /= y
	case "%":
		x = math.Mod(x, y)
	default: // ** and ^
		x = math.Pow(x, y)
	}

	v, ok := numberOf(x)
	if !ok {
		return &unknown{cause: outOfRange, node: node}
	}
	return v
}
