package tasks

import (
	"cmp"
	"fmt"
	"reflect"
)

// obstacle is a part of a value that cannot be encoded.
type obstacle struct {
	path string // from the value to the part: ".List[1].Owner"
	why  string
}

// obstacleIn returns an error that identifies a part of v that cannot be encoded, or nil if there
// is none. If try is true, it also calls the values' own marshalling methods, to find the one that
// fails.
func obstacleIn(v any, try bool) error {
	o := inspection{try: try}.find(reflect.ValueOf(v))
	if o == nil {
		return nil
	}

	t := reflect.TypeOf(v)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return fmt.Errorf("%s%s %s", cmp.Or(t.Name(), "the value"), o.path, o.why)
}

// inspection searches a value for an obstacle.
type inspection struct {
	try bool // also call the values' own marshalling methods
	// inInterface is true inside an interface value, which loses its type and is decoded as plain
	// maps, lists, strings and numbers.
	inInterface bool
	depth       int
}

// maxValueDepth bounds the depth of a value, in which pointers and interfaces count as levels. It is
// well above what go-msgpack can decode.
const maxValueDepth = 10_000

// endless is the obstacle for a value that exceeds maxValueDepth. It has no path.
var endless = &obstacle{why: "contains itself, or is nested too deeply; hint: leave out the field that points back with the tag `json:\"-\"`"}

func (in inspection) find(v reflect.Value) *obstacle {
	t := v.Type()
	in.depth++
	if in.depth > maxValueDepth {
		return endless
	}

	// For most types, the plan alone shows that all values can be encoded.
	dependsOnValue := in.try || in.inInterface || planOf(t).dynamic
	if !dependsOnValue {
		return nil
	}

	because := func(format string, a ...any) *obstacle { return &obstacle{why: fmt.Sprintf(format, a...)} }

	// The fields of a type that encodes itself don't matter.
	switch x := extensionOf(t); {
	case x == nil:
	case in.inInterface && x.number != 0:
		return because("is a %v inside an interface, which does not preserve the type; hint: declare the field as %[1]v, or send the value as text", t)
	case in.try:
		err := recovered("encode", t, func() error {
			_, err := x.write(pointerTo(v))
			return err
		})
		if err != nil {
			return because("cannot be written: %v", err)
		}
		return nil
	default:
		return nil
	}

	switch t.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return in.find(v.Elem())
		}

	case reflect.Interface:
		switch {
		case v.IsNil():
		case t.NumMethod() > 0:
			return because("is of type %v, and an interface with methods cannot be decoded; hint: declare the field with a concrete type, or send the value as text", t)
		default:
			in.inInterface = true
			return in.find(v.Elem())
		}

	case reflect.Slice, reflect.Array:
		if isBasic(t.Elem()) {
			return nil
		}

		for i := range v.Len() {
			if o := in.find(v.Index(i)); o != nil {
				return o.below(fmt.Sprintf("[%d]", i))
			}
		}

	case reflect.Map:
		for i := v.MapRange(); i.Next(); {
			o := in.find(i.Key())
			if o == nil {
				o = in.find(i.Value())
			}
			if o != nil {
				return o.below(fmt.Sprintf("[%v]", i.Key()))
			}
		}

	case reflect.Struct:
		if isOpaque(t) && !v.IsZero() {
			return because("is a %v, which has no exported fields and can't encode itself; hint: give it MarshalJSON and UnmarshalJSON, or MarshalText and UnmarshalText", t)
		}

		for f := range encodedFields(t) {
			if o := in.find(v.FieldByIndex(f.Index)); o != nil {
				return o.below("." + f.Name)
			}
		}

	case reflect.Func, reflect.Chan:
		if !v.IsNil() {
			return because("is a %v, which can't be sent to another host", t)
		}

	case reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		return because("is a %v, which can't be sent to another host", t)
	}
	return nil
}

// below adds the field or index that contains o to its path.
func (o *obstacle) below(field string) *obstacle {
	if o != endless {
		o.path = field + o.path
	}
	return o
}

// isBasic reports whether t is a basic type, whose values can always be encoded.
func isBasic(t reflect.Type) bool {
	k := t.Kind()
	return t.PkgPath() == "" && (k >= reflect.Bool && k <= reflect.Float64 || k == reflect.String)
}
