package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// decode reads the first JSON value of a policy file, and returns the decoder for the rest.
func decode(b []byte, p *Policy) (*json.Decoder, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d, d.Decode(p)
}

// errorLine returns the line of b that has caused an error of decode; 0 if it is not known.
func errorLine(b []byte, err error) int {
	var wrongType *json.UnmarshalTypeError
	if errors.As(err, &wrongType) {
		return text.Line(b, int(wrongType.Offset)-1)
	}

	if key, unknown := strings.CutPrefix(err.Error(), "json: unknown field "); unknown {
		return unknownKeyLine(b, []byte(key), err)
	}

	line, _ := text.JSONSyntax(b)
	return line
}

// maxKeyTries bounds the work of unknownKeyLine.
const maxKeyTries = 100

// unknownKeyLine returns the line of the key, in quotes, that err rejects. The error has no position, and the same key
// can be valid in another object. The rejected one is the last whose renaming changes the error.
func unknownKeyLine(b, key []byte, err error) int {
	end := len(b)
	for range maxKeyTries {
		at := bytes.LastIndex(b[:end], key)
		if at < 0 {
			break
		}

		renamed := slices.Concat(b[:at+1], []byte("?"), b[at+1:])
		_, other := decode(renamed, new(Policy))
		if other == nil || other.Error() != err.Error() {
			return text.Line(b, at)
		}
		end = at
	}
	return 0
}
