package js

import (
	"errors"
	"io"
	"strings"

	"github.com/dop251/goja"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// defineConsole defines console. The object is made on first use, because that takes
// longer than the call of a small function. Definitions on new objects cannot fail.
func (e *evaluation) defineConsole() {
	global := e.rt.GlobalObject()
	access := e.rt.ToValue(func(call goja.FunctionCall) goja.Value {
		var v goja.Value
		if len(call.Arguments) > 0 { // the script assigns its own console
			v = call.Arguments[0]
		} else {
			v = e.newConsole()
		}

		// This fails if the script has frozen its globals. Then each use creates a new console.
		_ = global.DefineDataProperty("console", v, goja.FLAG_TRUE, goja.FLAG_TRUE, goja.FLAG_FALSE)
		return v
	})
	global.DefineAccessorProperty("console", access, access, goja.FLAG_TRUE, goja.FLAG_FALSE)
}

func (e *evaluation) newConsole() *goja.Object {
	c := e.rt.NewObject()
	method := func(f func(args []goja.Value), names ...string) {
		v := e.rt.ToValue(func(call goja.FunctionCall) goja.Value {
			f(call.Arguments)
			return goja.Undefined()
		}).(*goja.Object)
		v.DefineDataProperty("name", e.rt.ToValue(names[0]), goja.FLAG_FALSE, goja.FLAG_TRUE, goja.FLAG_FALSE)
		for _, name := range names {
			c.Set(name, v)
		}
	}

	method(func(args []goja.Value) { e.print(e.stdout, "", args) }, "log", "info", "debug")
	method(func(args []goja.Value) { e.print(e.stderr, "", args) }, "error", "warn")
	method(e.trace, "trace")
	method(e.assert, "assert")
	return c
}

func (e *evaluation) trace(args []goja.Value) {
	head := "Trace"
	if len(args) > 0 {
		head += ": " + e.format(args)
	}
	stack := e.rt.CaptureCallStack(0, nil)
	io.WriteString(e.stderr, head+"\n"+e.frames(stack[min(1, len(stack)):])) // without trace itself
}

func (e *evaluation) assert(args []goja.Value) {
	switch {
	case len(args) > 0 && args[0].ToBoolean():
	case len(args) > 1:
		e.print(e.stderr, "Assertion failed: ", args[1:])
	default:
		io.WriteString(e.stderr, "Assertion failed\n")
	}
}

// print writes one line.
func (e *evaluation) print(w io.Writer, before string, args []goja.Value) {
	io.WriteString(w, before+e.format(args)+"\n") // fails if nobody reads the output
}

// format returns the arguments as Node's console prints them: it replaces the directives in
// the first string, and appends the other arguments after spaces.
func (e *evaluation) format(args []goja.Value) string {
	var words []string
	if len(args) > 1 && goja.IsString(args[0]) {
		var first string
		first, args = e.directives(args[0].String(), args[1:])
		words = append(words, first)
	}
	for _, v := range args {
		words = append(words, e.text(v))
	}
	return strings.Join(words, " ")
}

// text returns v as it is printed. A string is not quoted.
func (e *evaluation) text(v goja.Value) string {
	if _, ok := v.(*goja.Object); ok {
		return string(show(e, v))
	}
	return primitive(v)
}

// directive matches the directives of a format that Node knows.
var directive = text.MustCompile(`%[%sdifjoOc]`)

// directives returns the format with its directives replaced, and the arguments that are left.
func (e *evaluation) directives(format string, args []goja.Value) (string, []goja.Value) {
	text := directive.ReplaceAllStringFunc(format, func(d string) string {
		switch {
		case d == "%%":
			return "%"
		case len(args) == 0:
			return d
		}

		v := args[0]
		args = args[1:]
		return e.directive(d[1], v)
	})
	return text, args
}

func (e *evaluation) directive(d byte, v goja.Value) string {
	switch d {
	case 's':
		if o, ok := v.(*goja.Object); ok && e.hasText(o) {
			return o.String()
		}
		return e.text(v)
	case 'd', 'i', 'f':
		return e.number(d, v)
	case 'j':
		return e.strict(v)
	case 'c': // a CSS style
		return ""
	}
	return string(show(e, v)) // o, O
}

// hasText reports whether o is printed by its own toString: functions are, and objects that
// define it.
func (e *evaluation) hasText(o *goja.Object) bool {
	if _, ok := goja.AssertFunction(o); ok {
		return true
	}
	own, ok := o.Get("toString").(*goja.Object)
	return ok && o.ClassName() == "Object" && !own.SameAs(e.rt.NewObject().Get("toString"))
}

func (e *evaluation) number(d byte, v goja.Value) string {
	switch {
	case isSymbol(v):
		return "NaN"
	case goja.IsBigInt(v) && d != 'f':
		return primitive(v)
	case d == 'd':
		return primitive(v.ToNumber())
	}

	name := "parseFloat"
	if d == 'i' {
		name = "parseInt"
	}

	parse, ok := goja.AssertFunction(e.rt.Get(name))
	if !ok {
		return "NaN"
	}
	n, err := parse(goja.Undefined(), v)
	if err != nil {
		panic(err)
	}
	return primitive(n)
}

// strict returns v as JSON, for %j.
func (e *evaluation) strict(v goja.Value) string {
	enc := &encoder{rt: e.rt}
	present, err := enc.put("", v)
	switch {
	case errors.Is(err, errCircular):
		return "[Circular]"
	case errors.Is(err, errTooLarge):
		return string(enc.buf) + "…"
	case err != nil:
		panic(e.rt.NewTypeError("the value " + strings.ReplaceAll(err.Error(), "%", "%%")))
	case !present:
		return "undefined"
	}
	return string(enc.buf)
}
