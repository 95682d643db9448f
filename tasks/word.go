package tasks

import (
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// JSONWord encodes s as a JSON string for Task.Args. Bytes that aren't valid UTF-8 are copied
// unchanged, so that Word returns exactly s. Other JSON decoders would replace them.
func JSONWord(s string) json.RawMessage {
	if utf8.ValidString(s) {
		b, _ := encodeJSON(s) // encoding a string never fails
		return b
	}

	b := []byte{'"'}
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ':
			b = fmt.Appendf(b, `\u%04x`, c) // the only form of escape that Word understands
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

var errNoString = errors.New("expected a JSON string")

// Word decodes an element of Task.Args that is a JSON string, and is the reverse of JSONWord. It
// returns an error for any other JSON value.
func Word(arg json.RawMessage) (string, error) {
	isUTF8 := utf8.Valid(arg)
	if !isUTF8 { // package json accepts only UTF-8, so decode each byte as a character of Latin-1
		arg, _ = charmap.ISO8859_1.NewDecoder().Bytes(arg)
	}

	var s *string
	if err := json.Unmarshal(arg, &s); err != nil || s == nil {
		return "", errNoString
	}
	if isUTF8 {
		return *s, nil
	}

	word, err := charmap.ISO8859_1.NewEncoder().String(*s)
	if err != nil {
		return "", errNoString
	}
	return word, nil
}
