package text

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"
)

const wantedValue = "a value: a string in double quotes, a number, true, false, null, a list or an object"

// wantedAt maps phrases in the syntax errors of encoding/json to a description of what JSON expects
// at that point. The first match is used.
var wantedAt = []struct{ place, wanted string }{
	{"beginning of object key", "a key in double quotes"},
	{"beginning of value", wantedValue},
	{"in literal", wantedValue},
	{"after object key:value", "a comma or }"},
	{"after object key", "a colon after the key"},
	{"after array element", "a comma or ]"},
	{"after top-level", "nothing after the value"},
	{"escape", `\\ for a backslash, or an escape such as \n or \u00e9`},
	{"in string", `the closing " of the string, or an escape such as \n`},
	{"numeric", "a digit"},
}

// describeSyntax says what is wrong in b, and what to write instead.
func describeSyntax(b []byte, err *json.SyntaxError) string {
	said := err.Error()
	switch {
	case len(b) == 0:
		return "it is empty"
	case strings.Contains(said, "max depth"):
		return "it is nested too deeply"
	case !strings.HasPrefix(said, "invalid character"):
		return "it ends too early"
	}

	// If the text ends within a word or a number, encoding/json complains about a space.
	at := min(max(int(err.Offset)-1, 0), len(b)-1)
	found, _ := utf8.DecodeRune(b[at:])
	if strings.HasPrefix(said, "invalid character ' '") && found != ' ' {
		return "it ends too early"
	}

	inString := strings.Contains(said, "in string") || strings.Contains(said, "escape")
	followsComma := bytes.HasSuffix(bytes.TrimRight(b[:at], " \t\r\n"), []byte(","))
	switch {
	case inString:
	case followsComma && (found == '}' || found == ']'):
		return fmt.Sprintf("JSON doesn't allow a comma before %c", found)
	case found == '#' || found == '/' && bytes.IndexAny(b[at+1:], "/*") == 0:
		return "JSON doesn't allow comments"
	}

	for _, w := range wantedAt {
		if strings.Contains(said, w.place) {
			return fmt.Sprintf("unexpected %q, expected %s", found, w.wanted)
		}
	}
	return fmt.Sprintf("unexpected %q", found)
}
