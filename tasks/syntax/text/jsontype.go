package text

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

var (
	// embedded matches the names of embedded structs, which encoding/json includes in paths.
	embedded = MustCompile(`\b[A-Z][A-Za-z]*\.|\b[a-z]+[A-Z][A-Za-z]*\.`)
	// listIndex matches the list indexes in a path, such as [1].
	listIndex = MustCompile(`\[[0-9]+\]`)
)

// describeType says which value in b has the wrong type, and which type is expected there.
func describeType(b []byte, err *json.UnmarshalTypeError, whole string) string {
	// err.Field lacks list indexes and map keys. The path derived from err.Offset includes them,
	// but can't always be trusted, because within a type that decodes itself the offset is relative
	// to the start of that value.
	field := embedded.ReplaceAllString(err.Field, "")
	path := pathAt(b, err.Offset)
	if keys := listIndex.ReplaceAllString(path, ""); field != "" && strings.HasPrefix(keys+".", field+".") {
		field = path
	}
	return fmt.Sprintf("%s is %s, expected %s", cmp.Or(printed(field), whole), foundType(err.Value), wantedType(err.Type))
}

// printed escapes and shortens path for use in a one-line message.
func printed(path string) string {
	quoted := fmt.Sprintf("%.200q", path)
	return quoted[1 : len(quoted)-1]
}

// level is a JSON list or object that encloses the value being read.
type level struct {
	isList bool
	tokens int    // tokens read at this level so far, including keys
	key    string // the most recent key
}

// pathAt returns the path of the value whose first token ends at offset or later, as in task.inputs[1].name.
func pathAt(b []byte, offset int64) string {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()

	var levels []level
	for {
		token, err := d.Token()
		if err != nil {
			return ""
		}
		if token == json.Delim(']') || token == json.Delim('}') {
			levels = levels[:len(levels)-1]
			continue
		}

		if len(levels) > 0 {
			in := &levels[len(levels)-1]
			in.tokens++
			if isKey := !in.isList && in.tokens%2 == 1; isKey {
				in.key, _ = token.(string) // keys are always strings
				continue
			}
		}

		if d.InputOffset() >= offset {
			return pathOf(levels)
		}
		if opening, ok := token.(json.Delim); ok {
			levels = append(levels, level{isList: opening == '['})
		}
	}
}

func pathOf(levels []level) string {
	var path strings.Builder
	for _, l := range levels {
		if l.isList {
			fmt.Fprintf(&path, "[%d]", l.tokens-1)
		} else {
			path.WriteString("." + l.key)
		}
	}
	return strings.TrimPrefix(path.String(), ".")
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
