package calls

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

var validLines = []string{
	`{"id":0}`, `{"id":7,"args":[1,"a",{"b":null}],"files":{"x":"/tmp/x"}}` + "\r\n", `{"inputs":[]}`, `{"inputs":["a:b"]}`,
	`{"forget":"/tmp/x"}`, `{"cancel":0}`, `{"end":true}`,
}

var invalidLines = []string{
	``, `null`, `{}`, `[]`, `{"id":-1}`, `{"id":"7"}`, `{"id":1,"cancel":1}`, `{"end":false}`, `{"end":true,"args":[]}`,
	`{"id":1,"kwargs":{}}`, `{"id":1}{"id":2}`, `{"id":1,"args":[NaN]}`, "{\"id\":1,\"args\":[\"\xff\"]}",
}

func TestParserAcceptsOnlyLinesWithOnePurpose(t *testing.T) {
	for _, line := range validLines {
		if _, err := parseRequest([]byte(line)); err != nil {
			t.Errorf("parseRequest(%q) = %v, want no error", line, err)
		}
	}
	for _, line := range invalidLines {
		if r, err := parseRequest([]byte(line)); err == nil {
			t.Errorf("parseRequest(%q) = %+v, want an error", line, r)
		}
	}
}

// FuzzRequests checks that a line gets a short error or survives a round trip, and that each accepted call gets one answer.
func FuzzRequests(f *testing.F) {
	f.Add([]byte(strings.Join(validLines, "\n")))
	for _, line := range invalidLines {
		f.Add([]byte(line))
	}

	f.Fuzz(func(t *testing.T, input []byte) {
		out := newOutput()
		l := newLedger(out)

		calls := 0
		for line := range bytes.Lines(input) {
			r, err := parseRequest(line)
			if err != nil {
				if text := err.Error(); len(text) > 2000 || strings.ContainsAny(text, "\r\n") {
					t.Fatalf("parseRequest(%q) = %q, want one short line", line, text)
				}
				continue
			}

			encoded, _ := json.Marshal(r)
			if _, err := parseRequest(encoded); err != nil {
				t.Fatalf("%q was encoded as %q, which does not parse: %v", line, encoded, err)
			}
			if err := l.accept(r); err == nil && r.ID != nil {
				calls++
			}
		}

		l.close()
		if answers := bytes.Count(out.lines, []byte("\n")); answers != calls {
			t.Errorf("%d calls have %d answers", calls, answers)
		}
	})
}
