package mapcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// brokenJSONWatch warns once if a function gets a string for an input that is probably meant as an object or an array.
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
				"hint: fix it, or add -text to pass all inputs as strings", in.Seq, tasks.Shorten(value, 80), fault, fault.Offset))
			return
		}
	}
}

// faultOfJSON returns why a value that begins like an object or an array is not JSON. For other values it returns nil.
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
