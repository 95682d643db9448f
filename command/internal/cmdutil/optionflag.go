package cmdutil

import (
	"reflect"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// JobOption links a field of api.OptionsSpec to the flag that sets it.
type JobOption struct {
	Index int    // the field's index in the struct
	Field string // its name in JSON
	Flag  string // without the dash
}

// irregularFlags maps the JSON name of a field to its flag, where the flag isn't named after the
// field. An empty string means that the field has no flag of its own.
var irregularFlags = map[string]string{
	"all_slots":       "slots",
	"at_once":         "j",
	"at_once_percent": "j",
	"expect_all":      "expect",
	"ephemeral":       "",
	"files_of":        "",
	"limits":          "limit",
	"program":         "",
	"zone":            "",
}

// JobOptions returns the fields of api.OptionsSpec that can be set by a flag. The flag is derived
// from the field's JSON name: for example, -retry-wait sets retry_wait_seconds.
func JobOptions() (options []JobOption) {
	for i, f := range reflect.VisibleFields(reflect.TypeFor[api.OptionsSpec]()) {
		field, _, _ := strings.Cut(f.Tag.Get("json"), ",")

		flag, isIrregular := irregularFlags[field]
		if !isIrregular {
			flag = strings.ReplaceAll(strings.TrimSuffix(field, "_seconds"), "_", "-")
		}

		if flag != "" {
			options = append(options, JobOption{Index: i, Field: field, Flag: flag})
		}
	}
	return options
}
