package js

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/dop251/goja"

	"github.com/scagent/scagent/tasks"
)

// MaxDepth is how deep lists and objects may nest in a result.
const MaxDepth = 1000

// maxShownDepth is how deep lists and objects may nest in the output of console.
const maxShownDepth = 100

var proxyType = reflect.TypeFor[goja.Proxy]()

// encoder writes values as JSON.stringify does, within limits. It does not call
// JSON.stringify, because the script may have replaced it. Getters, toJSON and proxies
// are code of the script. If they throw, encoder panics with the exception, as the
// engine expects of functions that a script calls.
type encoder struct {
	rt   *goja.Runtime
	show *evaluation // set for console output, which includes values that JSON lacks
	buf  []byte
	path []level // the lists and objects around the current value, the outermost first
	at   string  // after an error: the keys of the value that caused it
}

type level struct {
	key string
	of  *goja.Object
}

// Errors in encoding a result. Their texts are written to follow the name of the value, as in "the
// result is larger than…".
var (
	errTooLarge = fmt.Errorf("is larger than %d bytes as JSON; hint: return less data", tasks.MaxValueBytes)
	errTooDeep  = fmt.Errorf("is nested more than %d levels deep", MaxDepth)
	errCircular = errors.New("contains itself, which JSON cannot represent")
	errBigInt   = errors.New("is a BigInt, which JSON cannot represent; hint: convert it to a string or a number")
)

// encodeResult returns v as JSON.
func encodeResult(rt *goja.Runtime, v goja.Value) ([]byte, error) {
	e := &encoder{rt: rt}
	present, err := e.put("", v)
	switch {
	case err != nil && e.at != "":
		return nil, fmt.Errorf("%.200s in the result %w", e.at, err)
	case err != nil:
		return nil, fmt.Errorf("the result %w", err)
	case present:
		return e.buf, nil
	case v == nil || goja.IsUndefined(v):
		return []byte("null"), nil
	}
	return nil, fmt.Errorf("the result is %s, which JSON cannot represent", kindOf(v))
}

// show formats v for console output, and truncates it if it is too long. If a getter throws, show
// panics with the exception.
func show(e *evaluation, v goja.Value) []byte {
	enc := &encoder{rt: e.rt, show: e}
	if _, err := enc.put("", v); err != nil {
		enc.buf = append(enc.buf, "…"...)
	}
	return enc.buf
}

// put appends v to e.buf. If JSON cannot represent v, as with undefined, it appends nothing and
// present is false. When e.show is set, such values are appended too.
func (e *encoder) put(key string, v goja.Value) (present bool, err error) {
	if err := e.bounded(); err != nil {
		return false, err
	}

	o, isObject := v.(*goja.Object)
	if isObject && e.show != nil {
		if appended := e.special(o); appended {
			return true, nil
		}
	}

	if isObject || v != nil && goja.IsBigInt(v) {
		if f, ok := goja.AssertFunction(v.ToObject(e.rt).Get("toJSON")); ok {
			if v, err = f(v, e.rt.ToValue(key)); err != nil {
				panic(err)
			}
			o, isObject = v.(*goja.Object)
		}
	}

	if isObject {
		switch o.ClassName() {
		case "Number":
			v = o.ToNumber()
		case "String":
			v = o.ToString()
		case "Boolean", "BigInt":
			v = e.rt.ToValue(o.Export())
		case "RawJSON":
			e.buf = append(e.buf, o.Get("rawJSON").String()...)
			return true, e.bounded()
		default:
			return e.object(key, o)
		}
	}
	return e.primitive(key, v)
}

func (e *encoder) bounded() error {
	if len(e.buf) > tasks.MaxValueBytes {
		return errTooLarge
	}
	return nil
}

func (e *encoder) primitive(key string, v goja.Value) (present bool, err error) {
	switch {
	case goja.IsString(v):
		e.buf = appendQuoted(e.buf, v.String())
	case e.show != nil:
		e.buf = append(e.buf, primitive(v)...)
	case v == nil || goja.IsUndefined(v) || isSymbol(v):
		return false, nil
	case goja.IsBigInt(v):
		return false, e.unfit(key, errBigInt)
	case goja.IsNumber(v) && math.IsNaN(v.ToFloat()*0): // not finite
		e.buf = append(e.buf, "null"...)
	default:
		e.buf = append(e.buf, v.String()...)
	}
	return true, e.bounded()
}

// object appends a list or an object.
func (e *encoder) object(key string, o *goja.Object) (present bool, err error) {
	if _, ok := goja.AssertFunction(o); ok {
		return false, nil // with e.show, special has appended it
	}

	switch circular := slices.ContainsFunc(e.path, func(l level) bool { return l.of == o }); {
	case circular && e.show == nil:
		return false, e.unfit(key, errCircular)
	case circular:
		e.buf = append(e.buf, "[Circular]"...)
		return true, nil
	case e.show == nil && len(e.path) == MaxDepth:
		return false, errTooDeep
	case e.show != nil && len(e.path) == maxShownDepth:
		e.buf = append(e.buf, "[...]"...)
		return true, nil
	}

	e.path = append(e.path, level{key: key, of: o})
	if isArray(o) {
		err = e.list(o)
	} else {
		err = e.members(o)
	}
	e.path = e.path[:len(e.path)-1]
	return true, err
}

func (e *encoder) list(o *goja.Object) error {
	e.buf = append(e.buf, '[')
	length := o.Get("length").ToInteger()
	for i := range length {
		if i > 0 {
			e.buf = append(e.buf, ',')
		}

		key := strconv.FormatInt(i, 10)
		present, err := e.put(key, o.Get(key))
		if err != nil {
			return err
		}
		if !present {
			e.buf = append(e.buf, "null"...)
		}
	}

	e.buf = append(e.buf, ']')
	return e.bounded()
}

func (e *encoder) members(o *goja.Object) error {
	e.buf = append(e.buf, '{')
	first := true
	for _, key := range o.Keys() {
		before := len(e.buf)
		if !first {
			e.buf = append(e.buf, ',')
		}

		e.buf = append(appendQuoted(e.buf, key), ':')
		present, err := e.put(key, o.Get(key))
		if err != nil {
			return err
		}
		if !present {
			e.buf = e.buf[:before]
			continue
		}
		first = false
	}

	e.buf = append(e.buf, '}')
	return e.bounded()
}

// special appends a readable form of an object that has no useful JSON form, such as a function, an
// error or a Map. For other objects, it appends nothing and returns false.
func (e *encoder) special(o *goja.Object) bool {
	if _, ok := goja.AssertFunction(o); ok {
		e.buf = append(e.buf, "[Function"...)
		if name, ok := o.Get("name").(goja.String); ok && name.Length() > 0 {
			e.buf = append(append(e.buf, ": "...), name.String()...)
		}
		e.buf = append(e.buf, ']')
		return true
	}

	switch {
	case isError(o):
		e.buf = append(e.buf, e.show.errorText(o)...)
		return true
	case o.ClassName() == "RegExp":
		e.buf = append(e.buf, o.String()...)
		return true
	}

	if tag, ok := o.GetSymbol(goja.SymToStringTag).(goja.String); ok {
		switch name := tag.String(); name {
		case "Map", "Set", "WeakMap", "WeakSet", "Promise": // {} in JSON
			e.buf = append(e.buf, '[')
			e.buf = append(e.buf, name...)
			e.buf = append(e.buf, ']')
			return true
		}
	}
	return false
}

// unfit records in e.at the path of keys to a value that cannot be encoded, and returns err.
func (e *encoder) unfit(key string, err error) error {
	if len(e.path) == 0 {
		return err
	}

	keys := make([]string, 0, len(e.path))
	for _, l := range e.path[1:] {
		keys = append(keys, l.key)
	}
	e.at = strings.Join(append(keys, key), ".")
	return err
}

func isSymbol(v goja.Value) bool {
	_, ok := v.(*goja.Symbol)
	return ok
}

func isArray(o *goja.Object) bool {
	for o.ExportType() == proxyType {
		p := o.Export().(goja.Proxy)
		if o = p.Target(); o == nil {
			return false // revoked: reading it throws
		}
	}
	return o.ClassName() == "Array"
}

// kindOf returns the type of v with an article.
func kindOf(v goja.Value) string {
	switch o, isObject := v.(*goja.Object); {
	case v == nil || goja.IsUndefined(v):
		return "undefined"
	case goja.IsNull(v):
		return "null"
	case goja.IsString(v):
		return "a string"
	case goja.IsNumber(v):
		return "a number"
	case goja.IsBigInt(v):
		return "a BigInt"
	case isSymbol(v):
		return "a symbol"
	case !isObject:
		return "a boolean"
	default:
		if _, ok := goja.AssertFunction(o); ok {
			return "a function"
		}
		return "an object"
	}
}

// primitive returns the text of a value that is not an object, as Node shows it. A string is
// not quoted.
func primitive(v goja.Value) string {
	switch {
	case v == nil:
		return "undefined"
	case isSymbol(v):
		return "Symbol(" + v.String() + ")"
	case goja.IsBigInt(v):
		return v.String() + "n"
	case goja.IsNumber(v):
		if f := v.ToFloat(); f == 0 && math.Signbit(f) {
			return "-0"
		}
	}
	return v.String()
}

// jsonEscapes escapes the characters that a JSON string cannot contain.
var jsonEscapes = func() *strings.Replacer {
	pairs := []string{`"`, `\"`, `\`, `\\`, "\b", `\b`, "\f", `\f`, "\n", `\n`, "\r", `\r`, "\t", `\t`}
	for c := range rune(' ') { // an earlier pair wins
		pairs = append(pairs, string(c), fmt.Sprintf(`\u%04x`, c))
	}
	return strings.NewReplacer(pairs...)
}()

// appendQuoted appends s as a JSON string. Unlike package json it does not escape characters of
// HTML and line separators.
func appendQuoted(b []byte, s string) []byte {
	b = append(append(b, '"'), jsonEscapes.Replace(s)...)
	return append(b, '"')
}
