package command

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxDataFileBytes bounds a file with data; the agent's own limit is lower.
const maxDataFileBytes = 1 << 20

// dataValue is data about a node. Flags and arguments change it: KEY=VALUE sets a key, JSON or @FILE
// replaces everything.
type dataValue struct{ raw json.RawMessage }

// String returns the JSON.
func (d *dataValue) String() string { return string(d.raw) }

// Set applies one argument.
func (d *dataValue) Set(s string) error {
	if !utf8.ValidString(s) {
		return errors.New("it is not UTF-8; data about a node is text")
	}
	if path, ok := strings.CutPrefix(s, "@"); ok {
		b, err := text.ReadFile(path, maxDataFileBytes)
		if err != nil {
			return err
		}
		return d.replace(b, path+" is not JSON")
	}
	if json.Valid([]byte(s)) {
		return d.replace([]byte(s), "")
	}
	key, value, ok := strings.Cut(s, "=")
	if !ok || key == "" || strings.ContainsAny(key[:1], `{["`) {
		return errors.New("want KEY=VALUE, JSON or @FILE")
	}
	return d.merge(key, jsonValue(value))
}

func (d *dataValue) replace(b []byte, bad string) error {
	if line, err := text.JSONSyntax(b); err != nil {
		return fmt.Errorf("%s: line %d: %w", bad, line, err)
	}

	var out bytes.Buffer
	if err := json.Compact(&out, b); err != nil {
		return fmt.Errorf("%s: %w", bad, err)
	}
	d.raw = out.Bytes()
	return nil
}

// merge sets a key of the data, which must be an object or empty.
func (d *dataValue) merge(key string, value json.RawMessage) error {
	object := map[string]json.RawMessage{}
	if len(d.raw) > 0 && string(d.raw) != "null" {
		if err := json.Unmarshal(d.raw, &object); err != nil {
			return errors.New("the data is not an object, so it has no keys; replace it first, for example with '{}'")
		}
	}
	object[key] = value
	b, err := json.Marshal(object)
	if err != nil {
		return err
	}
	d.raw = b
	return nil
}

// jsonValue returns s if it is JSON, else s as a JSON string.
func jsonValue(s string) json.RawMessage {
	if json.Valid([]byte(s)) {
		return json.RawMessage(s)
	}
	return tasks.JSONWord(s)
}

// runData prints or changes the data of this node.
func runData(ctx context.Context, e *Env, cl *client.Client, _ *common, changes []string) (int, error) {
	raw, err := ownData(ctx, cl)
	if err != nil {
		return 0, err
	}
	if len(changes) == 0 {
		return exitOK, e.write(string(raw) + "\n")
	}
	d := &dataValue{raw}
	if err := d.apply(changes); err != nil {
		return 0, err
	}
	return exitOK, cl.SetData(ctx, d.raw)
}

// checkData checks the changes by applying them to an empty object.
func checkData(changes []string) error { return (&dataValue{}).apply(changes) }

func (d *dataValue) apply(changes []string) error {
	for _, s := range changes {
		if err := d.Set(s); err != nil {
			return fmt.Errorf("%q: %w", shorten(s, 80), err)
		}
	}
	return nil
}

func ownData(ctx context.Context, cl *client.Client) (json.RawMessage, error) {
	members, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.Self && len(m.Data) > 0 {
			return m.Data, nil
		}
	}
	return json.RawMessage("null"), nil
}
