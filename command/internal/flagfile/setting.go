package flagfile

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Setting is one key in a file, with its value and position.
type Setting struct {
	Place string // FILE:LINE
	Key   string // as spelled in the file
	Flag  string
	Value json.RawMessage // valid JSON
}

// Position returns "FILE:LINE: KEY", to start a message about the setting.
func (s Setting) Position() string { return s.Place + ": " + s.Key }

// Texts converts Value to the strings that a user would give on the command line. Value must be a
// string, a number or a boolean. If repeatable is set, it may also be a list of these.
func (s Setting) Texts(repeatable bool) ([]string, error) {
	text := string(s.Value)
	switch first := text[0]; {
	case first == '"':
		json.Unmarshal(s.Value, &text)
	case first == '[' && repeatable:
		return s.listTexts()
	case strings.ContainsRune("[{n", rune(first)): // a list, an object or null
		want := "one value"
		if repeatable {
			want = "one value as on the command line, or a list of them"
		}

		oneLine := strings.Join(strings.Fields(text), " ")
		return nil, fmt.Errorf("%s: invalid value %s: expected %s", s.Position(), phrase.Shorten(oneLine, 80), want)
	}
	return []string{text}, nil
}

func (s Setting) listTexts() (all []string, _ error) {
	var list []json.RawMessage
	json.Unmarshal(s.Value, &list)

	for _, value := range list {
		s.Value = value
		texts, err := s.Texts(true)
		if err != nil {
			return nil, err
		}
		all = append(all, texts...)
	}
	return all, nil
}
