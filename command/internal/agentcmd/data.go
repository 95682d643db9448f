package agentcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxDataFileBytes is the size limit for an @FILE with node data. The agent applies a lower limit
// to the data itself.
const maxDataFileBytes = 1 << 20

// DataValue is the flag.Value for a node's data, the labels that -where can select by. KEY=VALUE
// sets one key, whereas JSON or @FILE replaces all the data.
type DataValue struct {
	Raw      json.RawMessage
	Replaces bool // one of the arguments was JSON or @FILE
}

// String returns the JSON.
func (d *DataValue) String() string { return string(d.Raw) }

// Set applies one argument.
func (d *DataValue) Set(s string) error {
	if !utf8.ValidString(s) {
		return errors.New("expected UTF-8 text")
	}
	if path, ok := strings.CutPrefix(s, "@"); ok {
		b, err := text.ReadFile(path, maxDataFileBytes)
		if err != nil {
			return err
		}
		return d.replace(b, path+" isn't valid JSON")
	}

	if json.Valid([]byte(s)) {
		return d.replace([]byte(s), "")
	}

	key, value, ok := strings.Cut(s, "=")
	if !ok || key == "" || strings.ContainsAny(key[:1], `{["`) {
		return errors.New("expected KEY=VALUE, JSON or @FILE")
	}
	return d.merge(key, JsonValue(value))
}

func (d *DataValue) replace(b []byte, bad string) error {
	if line, err := text.JSONSyntax(b); err != nil {
		return fmt.Errorf("%s: line %d: %w", bad, line, err)
	}

	var out bytes.Buffer
	if err := json.Compact(&out, b); err != nil {
		return fmt.Errorf("%s: %w", bad, err)
	}
	d.Raw = out.Bytes()
	d.Replaces = true
	return nil
}

// merge sets a key of the data, which must be an object or empty.
func (d *DataValue) merge(key string, value json.RawMessage) error {
	change := api.DataChange{Set: map[string]json.RawMessage{key: value}}
	b, err := change.Apply(d.Raw)
	if err != nil {
		return err
	}
	d.Raw = b
	return nil
}

// JsonValue returns s if it is JSON, else s as a JSON string.
func JsonValue(s string) json.RawMessage {
	if json.Valid([]byte(s)) {
		return json.RawMessage(s)
	}
	return tasks.JSONWord(s)
}

func (d *DataValue) Apply(changes []string) error {
	for _, s := range changes {
		if err := d.Set(s); err != nil {
			return fmt.Errorf("invalid data %q: %w", phrase.Shorten(s, 80), err)
		}
	}
	return nil
}
