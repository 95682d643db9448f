package agentcmd

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"iter"
	"reflect"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
)

// The output of "config show" is a configuration file that also lists the defaults. When that file
// is read back, a listed default is ignored unless the user has edited it. There are two reasons:
// setting a value can mean more than leaving it at an equal default (as with -lease), and defaults
// differ between hosts.

// fromDefault is the source of a value that nobody has given.
const fromDefault = "default"

// show returns the options as a configuration file, with the source of each value.
func (o *Options) show(getenv func(string) string) string {
	if file, _, err := o.secretSource(getenv).Choose(); err == nil {
		o.SecretFile = file
	}

	var keys, sources, defaults []string
	for name, value := range o.shownValues() {
		keys = append(keys, fmt.Sprintf("  %q: %s", name, value))
		sources = append(sources, fmt.Sprintf("    %q: %s", name, tasks.JSONWord(cmp.Or(o.from[name], fromDefault))))

		// The secret file is never marked as a default, so it always applies. Another user has a
		// different default path, and would otherwise be in another pool.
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

// jsonOf formats a flag's value for a configuration file. It returns "" if the flag has no value.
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
		if !strings.HasPrefix(text, `"`) { // a JSON string is quoted again below, as -data expects JSON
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

// shownDefaults contains the defaults that "config show" wrote into a file, keyed by flag name.
type shownDefaults map[string]json.RawMessage

// readShownDefaults returns the defaults that "config show" recorded in a configuration file, or
// nil if it did not write the file.
func readShownDefaults(file []byte) shownDefaults {
	var comments struct {
		From     map[string]string `json:"_from"`
		Defaults shownDefaults     `json:"_defaults"`
	}
	if err := json.Unmarshal(file, &comments); err != nil { // keys that start with _ are comments, of any type
		return nil
	}
	if comments.Defaults != nil || comments.From == nil {
		return comments.Defaults
	}

	// For a file with "_from" but without "_defaults", use this host's defaults.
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

// has reports whether value is still the default that "config show" recorded for the flag name.
func (d shownDefaults) has(name string, value json.RawMessage) bool {
	var shown, now any
	if err := json.Unmarshal(d[name], &shown); err != nil {
		return false
	}

	err := json.Unmarshal(value, &now)
	return err == nil && reflect.DeepEqual(shown, now)
}
