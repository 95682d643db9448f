package text

import (
	"bytes"
	"encoding/json"
	"errors"
)

// JSONSyntax returns the first syntax error of a JSON text and its line, or a nil error. If the text ends too early, that
// is its last line that is not blank.
//
// The errors of json.Decoder and json.Compact are no substitute: their offsets do not count from the start of the text.
func JSONSyntax(b []byte) (line int, err error) {
	b = bytes.TrimRight(b, " \t\r\n")

	var syntax *json.SyntaxError
	err = json.Unmarshal(b, new(json.RawMessage))
	if !errors.As(err, &syntax) {
		return 0, nil
	}
	return Line(b, int(syntax.Offset)-1), syntax
}
