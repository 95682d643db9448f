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

// errorLine returns the number of the line in b that caused err, an error from decode, or 0 if it
// is unknown.
func errorLine(b []byte, err error) int {
	if wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		indent := len(b) - len(bytes.TrimLeft(b, " \t\r\n")) // a Decoder counts from the start of the value
		return text.Line(b, indent+int(wrongType.Offset)-1)
	}

	if key, unknown := strings.CutPrefix(err.Error(), "json: unknown field "); unknown {
		return unknownKeyLine(b, []byte(key), err)
	}

	line, _ := text.JSONSyntax(b)
	return line
}

// maxKeyTries limits how many occurrences of a key unknownKeyLine examines.
const maxKeyTries = 100

// unknownKeyLine returns the line number of the unknown key that err reports. key includes its
// quotes. The error has no position, and the same key can be valid in another object, so the
// function renames each occurrence in turn, starting with the last, until the error changes.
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
