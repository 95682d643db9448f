package tasks_test

import (
	"encoding/json"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestWordPreservesBytes(t *testing.T) {
	for _, s := range []string{"", "a b", "ü\n\"\\\u2028", "\xfc", "\xff\"\\\n\x00\x7f", `\u00fc` + "\xfc"} {
		if got, err := Word(JSONWord(s)); got != s || err != nil {
			t.Errorf("Word(JSONWord(%q)) = %q, %v", s, got, err)
		}
	}
	for _, bad := range []string{"", "1", "null", "\"\xfc", "\xfc\"", "\"\xfc\\\"", "\"\xfc\\u12\"", "\"\xfc\\uffff\"", "\"\xfc\"\""} {
		if got, err := Word(json.RawMessage(bad)); err == nil {
			t.Errorf("Word(%q) = %q, want an error", bad, got)
		}
	}
}
