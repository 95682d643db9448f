package flagfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxBytes is the size limit for a file of flag values.
const MaxBytes = 1 << 20

// Parse returns the settings in a file, in the order in which they appear. b is the file's content,
// as returned by text.ReadFile. names lists the flags that the file may set.
func Parse(file string, b []byte, names []string) ([]Setting, error) {
	dec := json.NewDecoder(bytes.NewReader(b))
	at := func() string { return fmt.Sprintf("%s:%d", file, text.Line(b, int(dec.InputOffset()))) }
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return nil, fmt.Errorf("%s: expected a JSON object", at())
	}

	// The decoder does not know the position of a syntax error.
	objectErr := json.NewDecoder(bytes.NewReader(b)).Decode(new(json.RawMessage))
	if line, err := text.JSONSyntax(b); err != nil {
		if objectErr == nil {
			err = errors.New("unexpected text after the JSON object")
		}
		return nil, fmt.Errorf("%s:%d: %w", file, line, err)
	}

	var all []Setting
	seen := map[string]bool{}
	for dec.More() {
		t, err := dec.Token()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", at(), err)
		}

		key := t.(string) // the decoder accepts only strings as keys
		where := at()
		name := strings.ReplaceAll(key, "_", "-")
		var value json.RawMessage
		comment := strings.HasPrefix(key, "_")

		switch {
		case comment:
		case !slices.Contains(names, name):
			hint := ""
			if near := text.Nearest(name, names); near != "" {
				hint = fmt.Sprintf("; hint: did you mean %q?", near)
			}
			return nil, fmt.Errorf("%s: unknown key %q%s", where, phrase.Shorten(key, 40), hint)
		case seen[name]:
			return nil, fmt.Errorf("%s: duplicate key %q", where, key)
		}

		if err := dec.Decode(&value); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", where, key, err)
		}

		seen[name] = true
		if !comment {
			all = append(all, Setting{Place: where, Key: key, Flag: name, Value: value})
		}
	}
	return all, nil
}
