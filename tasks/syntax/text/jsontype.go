package text

import (
	"cmp"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// describeType says which value has the wrong type, and which type is expected there.
func describeType(err *json.UnmarshalTypeError, whole string) string {
	at := jsontext.Pointer("/" + strings.ReplaceAll(err.Field, ".", "/")) // Field keeps the escapes of a pointer
	field := cmp.Or(printed(JSONPath(at)), whole)
	return fmt.Sprintf("%s is %s, expected %s", field, foundType(err.Value), wantedType(err.Type))
}

// JSONPath converts a pointer, such as /task/inputs/1/name, to the form task.inputs[1].name.
func JSONPath(at jsontext.Pointer) string {
	var path strings.Builder
	for step := range at.Tokens() {
		if _, err := strconv.ParseUint(step, 10, 32); err == nil {
			path.WriteString("[" + step + "]")
		} else {
			path.WriteString("." + step)
		}
	}
	return strings.TrimPrefix(path.String(), ".")
}

// printed escapes and shortens path for use in a one-line message.
func printed(path string) string {
	quoted := fmt.Sprintf("%.200q", path)
	return quoted[1 : len(quoted)-1]
}

// foundType translates encoding/json's name for a JSON type into the words used in error messages.
func foundType(value string) string {
	switch value {
	case "array":
		return "a list"
	case "object":
		return "an object"
	case "bool":
		return "true or false"
	}
	return fmt.Sprintf("a %.50s", value)
}

// wantedType describes the JSON value that the Go type t expects, for an error message.
func wantedType(t reflect.Type) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	isText := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	switch kind, zero := t.Kind(), reflect.Zero(t); {
	case isText || kind == reflect.String:
		return "a string"
	case kind == reflect.Bool:
		return "true or false"
	case zero.CanFloat():
		return "a number"
	case zero.CanInt() || zero.CanUint():
		return "a whole number in range"
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return "a base64 string"
	case kind == reflect.Slice || kind == reflect.Array:
		return "a list"
	}
	return "an object"
}
