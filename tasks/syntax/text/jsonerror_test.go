package text

import (
	"encoding/json"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestJSONErrorsHaveNoWordsOfGo(t *testing.T) {
	type Limits struct {
		Bytes int64 `json:"bytes"`
	}
	type file struct {
		Limits
		Dirs  []string          `json:"dirs"`
		Env   map[string]string `json:"env"`
		Addr  *netip.Addr       `json:"addr"`
		Steps []Limits          `json:"steps"`
	}

	for b, want := range map[string]string{
		`[]`:                              "the file is a list, expected an object",
		`{"dirs": "/srv"}`:                "dirs is a string, expected a list",
		`{"dirs": ["a", {}]}`:             "dirs[1] is an object, expected a string",
		`{"bytes": "1G"}`:                 "bytes is a string, expected a whole number in range",
		`{"steps": [{}, {"bytes": 1.5}]}`: "steps[1].bytes is a number 1.5, expected a whole number in range",
		`{"env": {"A": "", "B\n": true}}`: `env.B\n is true or false, expected a string`,
		`{"env": {"a/b": 1}}`:             "env.a/b is a number, expected a string",
		`{"addr": 1}`:                     "addr is a number, expected a string",
		" \n":                             "it is empty",
		`{"dirs": [`:                      "it ends too early",
		`{"dirs": tr`:                     "it ends too early",
		"{\"dirs\": [],\n}":               "JSON doesn't allow a comma before }",
		"{ // all\n}":                     "JSON doesn't allow comments",
		`{dirs: []}`:                      "unexpected 'd', expected a key in double quotes",
		`{“dirs”: []}`:                    "unexpected '“', expected a key in double quotes",
		`{"dirs" []}`:                     "unexpected '[', expected a colon after the key",
		`{"dirs": [] "env": {}}`:          `unexpected '"', expected a comma or }`,
		`{"dirs": ["a" "b"]}`:             `unexpected '"', expected a comma or ]`,
		`{"dirs": [/srv]}`:                "unexpected '/', expected " + wantedValue,
		`{"dirs": ["C:\work"]}`:           `unexpected \w, expected \\ for a backslash, or an escape such as \n or \u00e9`,
		"{\"dirs\": [\"a]\n}":             `unexpected '\n', expected the closing " of the string, or an escape such as \n`,
		`{} x`:                            "unexpected 'x', expected nothing after the value",
		strings.Repeat("[", 20_000):       "it is nested too deeply",
	} {
		cause := json.Unmarshal([]byte(b), new(file))
		if err := JSONError([]byte(b), cause, "the file"); err.Error() != want || !errors.Is(err, cause) {
			t.Errorf("JSONError(%.40q) = %q, want %q with its cause", b, err, want)
		}
	}
}
