package tasks

import (
	"cmp"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// plan says how values of a type are encoded.
type plan struct {
	format *format
	// empty is true for a struct without fields, which functions use when they have no argument or
	// no result. It is encoded as emptyValue.
	empty bool
	// dynamic is true if some values of the type can't be encoded, so that each value must be
	// inspected.
	dynamic bool
	// structMaps is true if values contain maps of structs, which need unpackStructMaps. If the
	// type itself is a struct, fields then maps its encoded field names to their indexes.
	structMaps bool
	fields     map[string][]int
	// renamed is true if a field has different names for go-msgpack and encoding/json. All fields
	// are then encoded under their names for JSON.
	renamed bool
	// times is true if values may contain timestamps. If the type itself is a struct, namedFields
	// and jsonFields then list its fields, for use in a value without and with renamed.
	times                   bool
	namedFields, jsonFields []namedField
}

// namedField is a field of a struct, with its encoded name.
type namedField struct {
	name  string
	index []int
}

var timeType = reflect.TypeFor[time.Time]()

// plans caches the result of planOf, as a *plan for each reflect.Type.
var plans sync.Map

func planOf(t reflect.Type) *plan {
	if p, ok := plans.Load(t); ok {
		return p.(*plan)
	}

	p := &plan{format: plain}
	pl := planner{plan: p, seen: map[reflect.Type]bool{}, open: map[reflect.Type]bool{}, own: map[reflect.Type]*extension{}}
	pl.visit(t)

	p.empty = t.Kind() == reflect.Struct && t.NumField() == 0 && extensionOf(t) == nil
	if p.structMaps && t.Kind() == reflect.Struct {
		p.fields = fieldsOf(t, pl.renamed)
	}
	if p.times && t.Kind() == reflect.Struct {
		p.namedFields = sortedFields(t, false)
		p.jsonFields = sortedFields(t, true)
	}

	if len(pl.own) > 0 || pl.renamed {
		h := newHandle(textKeys)
		for t, x := range pl.own {
			if err := h.SetBytesExt(t, uint64(x.number), x); err != nil {
				panic(err) // it never fails for a named type
			}
		}

		if pl.renamed {
			// Older versions encoded the fields under their codec tags. Make decoding fail for
			// those names, so that unpack falls back to the plain format.
			h.TypeInfos = codec.NewTypeInfos([]string{"json"})
			h.ErrorIfNoField = true
		}
		p.format = newFormat(h)
	}

	stored, _ := plans.LoadOrStore(t, p)
	return stored.(*plan)
}

// planner builds the plan for a type by visiting all types that its values can contain.
type planner struct {
	*plan
	seen map[reflect.Type]bool
	open map[reflect.Type]bool       // the types whose visit hasn't ended
	own  map[reflect.Type]*extension // the types that need an extension
}

func (pl *planner) visit(t reflect.Type) {
	if pl.open[t] { // a value of this type may contain itself
		pl.dynamic = true
	}
	if pl.seen[t] {
		return
	}

	pl.open[t] = true
	defer delete(pl.open, t)

	pl.seen[t] = true
	pl.times = pl.times || t == timeType || t.Kind() == reflect.Interface

	if x := extensionOf(t); x != nil {
		if x.number != 0 {
			pl.own[t] = x
		}
		return
	}

	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		pl.visit(t.Elem())
	case reflect.Map:
		ofStructs := t.Elem().Kind() == reflect.Struct && t.Elem() != timeType
		pl.structMaps = pl.structMaps || ofStructs
		pl.visit(t.Key())
		pl.visit(t.Elem())
	case reflect.Struct:
		pl.dynamic = pl.dynamic || isOpaque(t)
		for f := range encodedFields(t) {
			if tag, ok := f.Tag.Lookup("codec"); ok && fieldName(f, tag) != fieldName(f, f.Tag.Get("json")) {
				pl.renamed = true
			}
			pl.visit(f.Type)
		}
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		pl.dynamic = true
	}
}

// extensionOf returns the extension that encodes values of t, or nil. A type's JSON or text methods
// are used only if encoding it field by field would lose data.
func extensionOf(t reflect.Type) *extension {
	x := ownExtension(t)
	isTextual := x != nil && (x.number == jsonExtension || x.number == textExtension)
	if isTextual && !losesData(t, map[reflect.Type]bool{}) {
		return nil
	}
	return x
}

// ownExtension returns the first of the extensions whose methods t or *t implements, or nil.
func ownExtension(t reflect.Type) *extension {
	if t.PkgPath() == "" || t.Kind() == reflect.Interface { // it has no methods of its own
		return nil
	}

	p := reflect.PointerTo(t)
	for _, x := range extensions {
		if p.Implements(x.writer) && p.Implements(x.reader) {
			return x
		}
	}
	return nil
}

// losesData reports whether encoding a value of t field by field would lose data, such as
// unexported fields. Nested values that encode themselves don't count as lost. Pass an empty map as
// seen.
func losesData(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || len(seen) > 0 && ownExtension(t) != nil {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return losesData(t.Elem(), seen)
	case reflect.Map:
		return losesData(t.Key(), seen) || losesData(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			f := t.Field(i)
			if f.Name == "_" {
				continue
			}

			hidden := !f.IsExported() && !f.Anonymous
			if hidden || losesData(f.Type, seen) {
				return true
			}
		}
	case reflect.Interface:
		return t.NumMethod() > 0
	case reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		return true
	}
	return false
}

// encodedFields yields the fields of a struct that are encoded.
func encodedFields(t reflect.Type) iter.Seq[reflect.StructField] {
	return func(yield func(reflect.StructField) bool) {
		for i := range t.NumField() {
			f := t.Field(i)
			if !isEncoded(f) {
				continue
			}

			if !yield(f) {
				return
			}
		}
	}
}

func isEncoded(f reflect.StructField) bool {
	visible := f.IsExported() || f.Anonymous
	excluded := f.Tag.Get("json") == "-" || f.Tag.Get("codec") == "-"
	return visible && !excluded
}

// isOpaque reports whether a struct has fields but none of them is encoded.
func isOpaque(t reflect.Type) bool {
	for range encodedFields(t) {
		return false
	}
	return t.NumField() > 0
}

// fieldName returns the name that a tag gives to a field.
func fieldName(f reflect.StructField, tag string) string {
	name, _, _ := strings.Cut(tag, ",")
	return cmp.Or(name, f.Name)
}

// fieldsOf returns the indexes of the fields of a struct by their encoded names.
func fieldsOf(t reflect.Type, byJSON bool) map[string][]int {
	fields := map[string][]int{}
	for _, f := range reflect.VisibleFields(t) {
		tag, ok := f.Tag.Lookup("codec")
		if !ok || byJSON {
			tag = f.Tag.Get("json")
		}

		// The fields of an embedded struct are encoded in its place, unless a tag gives it a name.
		flattened := f.Anonymous && (tag == "" || strings.HasPrefix(tag, ","))
		if f.IsExported() && tag != "-" && !flattened {
			fields[fieldName(f, tag)] = f.Index
		}
	}
	return fields
}

// sortedFields is like fieldsOf, but has a fixed order, so that equal values are encoded alike. It
// leaves out excluded fields, and the fields that they promote.
func sortedFields(t reflect.Type, byJSON bool) (list []namedField) {
	fields := fieldsOf(t, byJSON)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if index := fields[name]; isEncodedPath(t, index) {
			list = append(list, namedField{name, index})
		}
	}
	return list
}

// isEncodedPath reports whether a field of t and all embedded structs on the way to it are encoded.
func isEncodedPath(t reflect.Type, index []int) bool {
	for n := range index {
		if !isEncoded(t.FieldByIndex(index[:n+1])) {
			return false
		}
	}
	return true
}
