package text

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
)

// JSONSyntax returns the first syntax error in the JSON text b and its line number, or a nil error
// if there is none. If the text ends too early, line is its last non-blank line. The error is
// worded like the errors of JSONError.
//
// The errors of json.Decoder and json.Compact can't be used for this, because their offsets aren't
// relative to the start of the text.
func JSONSyntax(b []byte) (line int, err error) {
	b = bytes.TrimRight(b, " \t\r\n")

	var syntax *json.SyntaxError
	err = json.Unmarshal(b, new(json.RawMessage))
	if !errors.As(err, &syntax) {
		return 0, nil
	}
	return Line(b, int(syntax.Offset)-1), &jsonError{describeSyntax(b, syntax), syntax}
}

// JSONError rewords err, which encoding/json returned for the text b, as one line without Go types
// or terms. The result wraps err. whole is what to call the text in an error about all of it, such
// as "the file".
func JSONError(b []byte, err error, whole string) error {
	if wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return &jsonError{describeType(wrongType, whole), err}
	}

	if IsJSONSyntax(err) {
		if _, syntax := JSONSyntax(b); syntax != nil {
			return &jsonError{syntax.Error(), err}
		}
	}
	return &jsonError{strings.TrimPrefix(strings.ReplaceAll(err.Error(), "\n", " "), "json: "), err}
}

// IsJSONSyntax reports whether an error of encoding/json says that the text is not JSON.
func IsJSONSyntax(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*json.SyntaxError))
}

// jsonError is an error from encoding/json, reworded for users.
type jsonError struct {
	text  string
	cause error
}

func (e *jsonError) Error() string { return e.text }
func (e *jsonError) Unwrap() error { return e.cause }
