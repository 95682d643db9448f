package tasks

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

var rawType = reflect.TypeFor[codec.Raw]()

// maxStructMapDepth bounds the depth of decodeValue, which reads its input again at each level.
const maxStructMapDepth = 1000

var errNested = errors.New("decode: the values are nested too deeply")

// unpackStructMaps decodes b into v, a pointer to a type whose plan has structMaps set.
//
// It works around go-msgpack, which decodes all elements of a map of structs into the same struct.
// An element that lacks a field would get the previous element's value, and all elements would
// share their slices and maps. unpackStructMaps therefore decodes each element of such a map
// separately, and likewise each part of the values that contain the map.
func (f *format) unpackStructMaps(b []byte, v any) error {
	to := reflect.ValueOf(v)
	if to.IsNil() {
		return fmt.Errorf("decode into %T: expected a non-nil pointer", v)
	}

	// SetMapIndex panics if a key is not comparable.
	return recovered("decode into", to.Type(), func() error { return f.decodeValue(b, to.Elem(), 0) })
}

func (f *format) decodeValue(b []byte, v reflect.Value, depth int) error {
	t := v.Type()
	isNil := len(b) == 1 && b[0] == nilValue
	isMissing := len(b) == 0 && depth > 0
	switch {
	case isNil || isMissing:
		v.SetZero()
		return nil
	case !planOf(t).structMaps:
		return f.unpack(b, v.Addr().Interface())
	case depth > maxStructMapDepth:
		return errNested
	}

	depth++
	switch t.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return f.decodeValue(b, v.Elem(), depth)

	case reflect.Slice, reflect.Array:
		var list []codec.Raw
		if err := f.unpack(b, &list); err != nil {
			return err
		}

		if t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, len(list), len(list)))
		}
		if len(list) != v.Len() {
			return fmt.Errorf("decode into %v: got %d elements", t, len(list))
		}

		for i, e := range list {
			if err := f.decodeValue(e, v.Index(i), depth); err != nil {
				return err
			}
		}

	case reflect.Map:
		elements := reflect.New(reflect.MapOf(t.Key(), rawType))
		if err := f.unpack(b, elements.Interface()); err != nil {
			return err
		}

		v.Set(reflect.MakeMap(t))
		for i := elements.Elem().MapRange(); i.Next(); {
			e := reflect.New(t.Elem()).Elem()
			if err := f.decodeValue(i.Value().Bytes(), e, depth); err != nil {
				return err
			}
			v.SetMapIndex(i.Key(), e)
		}

	default: // a struct, since no other kind contains maps of structs
		var fields map[string]codec.Raw
		if err := f.unpack(b, &fields); err != nil {
			return err
		}

		for name, e := range fields {
			index, ok := planOf(t).fields[name]
			if !ok && f.handle.ErrorIfNoField {
				return fmt.Errorf("decode into %v: it has no field %.80q", t, name)
			}
			if !ok {
				continue
			}

			if err := f.decodeValue(e, fieldOf(v, index), depth); err != nil {
				return err
			}
		}
	}
	return nil
}

// fieldOf returns a field by its index. It allocates the embedded structs on the path to the field.
func fieldOf(v reflect.Value, index []int) reflect.Value {
	for i, n := range index {
		if i > 0 && v.Kind() == reflect.Pointer {
			if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		}
		v = v.Field(n)
	}
	return v
}
