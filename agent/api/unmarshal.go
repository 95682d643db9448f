package api

import (
	"bytes"
	"encoding/base64"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// strict decodes values as clients encode them with encoding/json, but requires exact, known and
// unique names.
var strict = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	jsonv1.ReportErrorsWithLegacySemantics(false),
	json.RejectUnknownMembers(true),
	json.MatchCaseInsensitiveNames(false),
	jsontext.AllowDuplicateNames(false),
)

// Unmarshal parses a JSON body into v strictly. The body must be a single value in UTF-8, and its
// fields must be known and unique.
func Unmarshal(body []byte, v any) error {
	if len(body) == 0 {
		return BadRequest("the body is empty: expected JSON")
	}
	if !utf8.Valid(body) {
		return BadRequest("the body is not UTF-8")
	}

	if err := json.Unmarshal(body, v, strict); err != nil {
		return explain(err, body, v)
	}
	return nil
}

// explain returns a one-line error for a body that couldn't be decoded into v.
func explain(err error, body []byte, v any) error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok && syntax.Err == jsontext.ErrDuplicateName {
		return BadRequest("the field %.200q occurs twice", text.JSONPath(syntax.JSONPointer))
	}

	if semantic, ok := errors.AsType[*json.SemanticError](err); ok {
		if semantic.Err == json.ErrUnknownName {
			return unknownField(semantic.JSONPointer)
		}
		if corrupt, ok := errors.AsType[base64.CorruptInputError](err); ok {
			return BadRequest("%s is not base64: %v", text.JSONPath(semantic.JSONPointer), corrupt)
		}
	}

	// Package text words the other errors, in the form that encoding/json gives them.
	legacy := jsonv1.NewDecoder(bytes.NewReader(body)).Decode(v)
	syntax, isSyntax := errors.AsType[*jsonv1.SyntaxError](legacy)
	switch {
	case legacy == nil:
		return BadRequest("the body has extra data after its JSON value")
	case legacy == io.EOF || errors.Is(legacy, io.ErrUnexpectedEOF):
		return BadRequest("the body is not JSON: it ends too early")
	case isSyntax:
		return BadRequest("the body is not JSON: at byte %d: %v", syntax.Offset, text.JSONError(body, legacy, "the body"))
	}
	return BadRequest("%v", text.JSONError(body, legacy, "the body"))
}

func unknownField(at jsontext.Pointer) error {
	name := at.LastToken()
	if name != strings.ToLower(name) {
		return BadRequest("unknown field %.200q; note: field names are lower case", text.JSONPath(at))
	}

	rejected := BadRequest("unknown field %.200q", name)
	rejected.UnknownField = phrase.Shorten(name, 200)
	return rejected
}
