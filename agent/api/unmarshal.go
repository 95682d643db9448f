package api

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Unmarshal parses a JSON body into v strictly. The body must be a single value in UTF-8, and its
// fields must be known, unique and lower case.
//
// free lists the fields whose keys the user chooses, such as "env". Keys below them need not be
// lower case. The name "" stands for the whole body.
func Unmarshal(body []byte, v any, free ...string) error {
	if len(body) == 0 {
		return BadRequest("the body is empty: expected JSON")
	}
	if !utf8.Valid(body) {
		return BadRequest("the body is not UTF-8")
	}

	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return explain(err, body)
	}
	if _, err := d.Token(); err != io.EOF {
		return BadRequest("the body has extra data after its JSON value")
	}

	if hasPlainNames(body, free) {
		return nil
	}
	return walker{free: free}.walk(body)
}

// explain returns a one-line error for JSON that was rejected.
func explain(err error, body []byte) error {
	var syntax *json.SyntaxError
	var corrupt base64.CorruptInputError
	switch {
	case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF):
		return BadRequest("the body is not JSON: it ends too early")
	case errors.As(err, &syntax):
		return BadRequest("the body is not JSON: at byte %d: %v", syntax.Offset, text.JSONError(body, err, "the body"))
	case errors.As(err, &corrupt):
		if err := (walker{base64: true}).walk(body); err != nil {
			return err
		}
	}

	rejected := BadRequest("%v", text.JSONError(body, err, "the body"))
	rejected.UnknownField = unknownField(err)
	return rejected
}

// unknownField returns the name of the field that encoding/json rejected as unknown, or "" for
// other errors. It parses the message, because that package has no type for this error.
func unknownField(err error) string {
	_, quoted, _ := strings.Cut(err.Error(), "json: unknown field ")
	field, _ := strconv.Unquote(quoted) // empty after an error
	return phrase.Shorten(field, 200)
}

// walker checks the names of fields in JSON that encoding/json has accepted. The JSON is therefore
// nested at most 10,000 levels deep.
type walker struct {
	d      *json.Decoder
	free   []string // fields below which objects may have any fields
	base64 bool     // look for invalid base64 strings instead of checking names
}

// place is the position of a value. Its path is built only when needed, because deeply
// nested values have long paths.
type place struct {
	in    *place // nil for the body
	key   string // in the enclosing object
	index int    // in the enclosing list; -1 inside an object
	free  bool   // below one of walker.free
}

// String returns the path, such as task.inputs[1].name.
func (p *place) String() string {
	switch {
	case p.in == nil:
		return ""
	case p.index >= 0:
		return fmt.Sprintf("%s[%d]", p.in, p.index)
	case p.in.in == nil:
		return p.key
	}
	return p.in.String() + "." + p.key
}

func (w walker) walk(body []byte) error {
	w.d = json.NewDecoder(bytes.NewReader(body))
	w.d.UseNumber()
	return w.value(&place{})
}

func (w walker) value(at *place) error {
	tok, err := w.d.Token()
	if err != nil {
		return BadRequest("the body is not JSON: %v", err)
	}

	switch tok := tok.(type) {
	case json.Delim:
		at.free = at.free || slices.Contains(w.free, at.key)
		if tok == '{' {
			err = w.object(at)
		} else {
			for i := 0; err == nil && w.d.More(); i++ {
				err = w.value(&place{in: at, index: i, free: at.free})
			}
		}
		if err == nil {
			_, err = w.d.Token() // the closing delimiter
		}
	case string:
		if w.base64 && at.index < 0 && strings.HasSuffix(at.key, "_base64") {
			if _, bad := base64.StdEncoding.DecodeString(tok); bad != nil {
				err = BadRequest("%s is not base64: %v", at, bad)
			}
		}
	}
	return err
}

func (w walker) object(in *place) error {
	seen := map[string]bool{}
	for w.d.More() {
		tok, err := w.d.Token()
		if err != nil {
			return BadRequest("the body is not JSON: %v", err)
		}

		key, _ := tok.(string) // keys are always strings
		at := &place{in: in, key: key, index: -1, free: in.free}
		if seen[key] {
			return BadRequest("the field %.200q occurs twice", at)
		}
		seen[key] = true

		// encoding/json ignores the case of field names.
		if !w.base64 && !at.free && !isFieldName([]byte(key)) {
			return BadRequest("unknown field %.200q; note: field names are lower case", at)
		}

		if err := w.value(at); err != nil {
			return err
		}
	}
	return nil
}
