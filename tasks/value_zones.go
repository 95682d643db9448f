package tasks

import (
	"fmt"
	"reflect"
	"strconv"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// A timestamp in msgpack has no zone. So if a value contains a time that isn't in UTC, Pack appends
// a trailer to it: zones in msgpack, and then the byte trailerEnd. A decoder that knows nothing of
// trailers stops after the value, and gets the right instants in UTC.

// trailerEnd lets Unpack see from the last byte that most values have no trailer.
const trailerEnd = 0xc1

// zones records the UTC offsets of the times in a value, in seconds.
type zones struct {
	Offset int          // applies to each time that isn't in Others
	Others []placedZone `codec:",omitempty"`
}

type placedZone struct {
	Place  valuePlace `codec:"p"`
	Offset int        `codec:"o"`
}

// valuePlace is a hash of the field names, keys and indexes that lead to a part of a value. It is
// the same whether an object is decoded into a struct or into a map.
type valuePlace uint64

// below returns the place of a field, key or index of the part at p. It uses FNV-1a's step.
func (p valuePlace) below(name string) valuePlace {
	const prime = 1099511628211

	for i := range len(name) {
		p = (p ^ valuePlace(name[i])) * prime
	}
	return (p ^ '/') * prime
}

// appendZones appends the trailer for v to b, which is v in msgpack. If all times in v are in UTC,
// it returns b.
func appendZones(b []byte, v any, p *plan) ([]byte, error) {
	var z zones
	isFirst := true
	w := timeWalk{byJSON: p.renamed, read: func(t time.Time, at valuePlace) {
		_, offset := t.Zone()
		switch {
		case isFirst:
			z.Offset = offset
			isFirst = false
		case offset != z.Offset:
			z.Others = append(z.Others, placedZone{Place: at, Offset: offset})
		}
	}}
	w.visit(reflect.ValueOf(v), 0)

	if z.Offset == 0 && z.Others == nil {
		return b, nil
	}

	trailer, err := plain.pack(&z)
	if err != nil {
		return nil, err
	}
	return append(append(b, trailer...), trailerEnd), nil
}

// restoreZones gives the times in *v, which was decoded from b, the offsets in b's trailer.
func restoreZones(b []byte, v any) error {
	if len(b) == 0 || b[len(b)-1] != trailerEnd {
		return nil
	}

	var value codec.Raw
	if err := toAnyKeys.unpack(b, &value); err != nil || len(value) == len(b) {
		return err
	}

	var z zones
	if err := plain.unpack(b[len(value):len(b)-1], &z); err != nil {
		return fmt.Errorf("read the time zones: %w", err)
	}

	others := make(map[valuePlace]int, len(z.Others))
	for _, o := range z.Others {
		others[o.Place] = o.Offset
	}

	root := reflect.ValueOf(v)
	w := timeWalk{byJSON: planOf(root.Type()).renamed, change: func(t time.Time, at valuePlace) time.Time {
		if offset, isOther := others[at]; isOther {
			return withOffset(t, offset)
		}
		return withOffset(t, z.Offset)
	}}
	w.visit(root, 0)
	return nil
}

// withOffset returns t in a zone with the given offset. Like encoding/json, it prefers UTC and then
// the local zone.
func withOffset(t time.Time, offset int) time.Time {
	if offset == 0 {
		return t.UTC()
	}
	if _, local := t.Local().Zone(); local == offset {
		return t.Local()
	}
	return t.In(time.FixedZone("", offset))
}

// timeWalk visits the times that are encoded as timestamps, other than zero ones. Set either read
// or change. With change, the value must be addressable, or a pointer.
type timeWalk struct {
	read   func(time.Time, valuePlace)
	change func(time.Time, valuePlace) time.Time

	byJSON bool // fields are named by their json tags, as in plan.renamed
	depth  int
}

func (w timeWalk) visit(v reflect.Value, at valuePlace) {
	p := planOf(v.Type())
	w.depth++
	if !p.times || w.depth > maxValueDepth {
		return
	}

	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			w.visit(v.Elem(), at)
		}

	case reflect.Interface:
		if v.IsNil() {
			return
		}
		if held := w.visitCopy(v.Elem(), at); w.change != nil {
			v.Set(held)
		}

	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.visit(v.Index(i), at.below(strconv.Itoa(i)))
		}

	case reflect.Map:
		w.visitMap(v, at)

	case reflect.Struct:
		if v.Type() == timeType {
			w.visitTime(v, at)
			return
		}

		fields := p.namedFields
		if w.byJSON {
			fields = p.jsonFields
		}
		for _, f := range fields {
			if field, err := v.FieldByIndexErr(f.index); err == nil { // otherwise it is behind a nil pointer
				w.visit(field, at.below(f.name))
			}
		}
	}
}

func (w timeWalk) visitTime(v reflect.Value, at valuePlace) {
	switch t, _ := reflect.TypeAssert[time.Time](v); {
	case t.IsZero():
	case w.change != nil:
		v.Set(reflect.ValueOf(w.change(t, at)))
	default:
		w.read(t, at)
	}
}

func (w timeWalk) visitMap(m reflect.Value, at valuePlace) {
	for _, key := range m.MapKeys() {
		element := m.MapIndex(key)
		if !element.IsValid() { // the key is NaN
			continue
		}

		place := at.below(keyName(key))
		newKey := w.visitCopy(key, place.below(""))
		element = w.visitCopy(element, place)
		if w.change != nil {
			m.SetMapIndex(key, reflect.Value{})
			m.SetMapIndex(newKey, element)
		}
	}
}

// visitCopy visits a value that can't be changed in place, and returns the changed copy.
func (w timeWalk) visitCopy(v reflect.Value, at valuePlace) reflect.Value {
	if w.change != nil && planOf(v.Type()).times {
		v = addressableCopy(v)
	}
	w.visit(v, at)
	return v
}

// keyName returns the name of a map's key in a valuePlace.
func keyName(key reflect.Value) string {
	if key.Kind() == reflect.Interface && !key.IsNil() {
		key = key.Elem()
	}

	switch {
	case key.Kind() == reflect.String:
		return key.String()
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10)
	case key.CanUint():
		return strconv.FormatUint(key.Uint(), 10)
	}

	if t, isTime := reflect.TypeAssert[time.Time](key); isTime {
		return t.UTC().String()
	}
	return fmt.Sprint(key)
}
