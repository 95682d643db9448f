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
	case strings.HasPrefix(said, "invalid escape"):
		return fmt.Sprintf(`unexpected %s, expected \\ for a backslash, or an escape such as \n or \u00e9`, lastEscape(b[:err.Offset]))
	case !strings.HasPrefix(said, "invalid character"):
		return "it ends too early"
	}

	// The offset is just after the unexpected character.
	found, size := utf8.DecodeLastRune(b[:err.Offset])
	at := int(err.Offset) - size

	inString := strings.Contains(said, "in string")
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

// lastEscape returns the end of b from its last backslash, for use in a one-line message.
func lastEscape(b []byte) string {
	_, escape, _ := bytes.CutLast(b, []byte(`\`))
	return `\` + printed(string(escape))
}
