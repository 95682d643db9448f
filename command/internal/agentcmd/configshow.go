package agentcmd

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"iter"
	"reflect"
	"strings"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
)

// The output of config show is a configuration file that also lists the defaults. A given value may mean more than the
// equal default, as for the lease, and defaults differ between hosts. So a default counts only once the user has changed it.

// fromDefault is the source of a value that nobody has given.
const fromDefault = "default"

// show returns the options as a configuration file, with the source of each value.
func (o *Options) show(getenv func(string) string) string {
	if !o.Insecure {
		o.SecretFile = secret.Find(o.SecretFile, getenv)
	}

	var keys, sources, defaults []string
	for name, value := range o.shownValues() {
		keys = append(keys, fmt.Sprintf("  %q: %s", name, value))
		sources = append(sources, fmt.Sprintf("    %q: %s", name, tasks.JSONWord(cmp.Or(o.from[name], fromDefault))))

		// The secret always counts. Another user has another default, and would start an open pool.
		if o.from[name] == "" && name != "secret-file" {
			defaults = append(defaults, fmt.Sprintf("    %q: %s", name, value))
		}
	}

	keys = append(keys, commentObject("_from", sources), commentObject("_defaults", defaults))
	return "{\n" + strings.Join(keys, ",\n") + "\n}\n"
}

func commentObject(key string, lines []string) string {
	return fmt.Sprintf("  %q: {\n%s\n  }", key, strings.Join(lines, ",\n"))
}

// shownValues yields the name and the JSON of each flag that has a value.
func (o *Options) shownValues() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, g := range o.flags.Groups {
			for _, f := range g.Flags {
				value := jsonOf(f.Value)
				isShown := value != "" && f.Name != "config"
				if isShown && !yield(f.Name, value) {
					return
				}
			}
		}
	}
}

// jsonOf returns the value of a flag as in a configuration file; empty: it has no value.
func jsonOf(v flag.Value) string {
	text := v.String()
	switch v := v.(type) {
	case *cmdflag.BoolValue, *cmdflag.IntValue:
		return text
	case *cmdflag.SizeValue:
		if *v == 0 {
			return ""
		}
	case *DataValue:
		if !strings.HasPrefix(text, `"`) { // a string is quoted twice, as -data wants JSON
			return text
		}
	case *cmdflag.ListValue:
		words := lists.Map(*v.Values, func(w string) string { return string(tasks.JSONWord(w)) })
		if words != nil {
			return "[" + strings.Join(words, ", ") + "]"
		}
	}
	if text == "" {
		return ""
	}
	return string(tasks.JSONWord(text))
}

// shownDefaults has the defaults that config show has written into a file, by the names of their flags.
type shownDefaults map[string]json.RawMessage

// readShownDefaults returns the defaults in a configuration file. A file from another source has none.
func readShownDefaults(file []byte) shownDefaults {
	var comments struct {
		From     map[string]string `json:"_from"`
		Defaults shownDefaults     `json:"_defaults"`
	}
	if err := json.Unmarshal(file, &comments); err != nil { // comments may have any form
		return nil
	}
	if comments.Defaults != nil || comments.From == nil {
		return comments.Defaults
	}

	// Releases up to 5 wrote only the sources, so the defaults of this host stand in.
	plain, err := settings{}.options(nil, func(string) string { return "" })
	if err != nil {
		return nil
	}

	defaults := shownDefaults{}
	for name, value := range plain.shownValues() {
		if comments.From[name] == fromDefault {
			defaults[name] = json.RawMessage(value)
		}
	}
	return defaults
}

// has reports whether the value of a flag is still the shown default.
func (d shownDefaults) has(name string, value json.RawMessage) bool {
	var shown, now any
	if err := json.Unmarshal(d[name], &shown); err != nil {
		return false
	}

	err := json.Unmarshal(value, &now)
	return err == nil && reflect.DeepEqual(shown, now)
}
