package mapcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// brokenJSONWatch warns once about an input that looks like a JSON object or array but is invalid,
// and so reaches the function as a string.
type brokenJSONWatch struct {
	warned bool
}

// check examines the next input.
func (b *brokenJSONWatch) check(p *taskTemplate, in *replacement.Input, warn func(string)) {
	if p.name == "" || p.asText || b.warned {
		return
	}

	for _, w := range p.words {
		if !w.IsReplacement() {
			continue
		}

		for _, value := range w.Arguments(in) {
			fault := faultOfJSON(value)
			if fault == nil {
				continue
			}

			b.warned = true
			warn(fmt.Sprintf("input %d (%q) isn't valid JSON, so it's passed as a string: %v at byte %d; "+
				"hint: fix it, or add -text to pass all inputs as strings", in.Seq, phrase.Shorten(value, 80), fault, fault.Offset))
			return
		}
	}
}

// faultOfJSON returns the syntax error in a value that starts with { or [. It returns nil for valid
// JSON and for any other value.
func faultOfJSON(value string) *json.SyntaxError {
	text := strings.TrimSpace(value)
	if !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		return nil
	}

	var fault *json.SyntaxError
	if err := json.Unmarshal([]byte(value), new(json.RawMessage)); errors.As(err, &fault) {
		return fault
	}
	return nil
}
