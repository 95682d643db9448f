package tasks

import (
	"slices"

	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// Origin is set only by scagent. It records what is needed to download a task's results or to retry
// it later, such as its input and where its files belong. For example, it is used for tasks of
// `scagent map` and `scagent submit -detach`.
//
// In JSON, a string that isn't valid UTF-8 is written as a NUL, "base64:" and its bytes in base64;
// see Unescaped.
type Origin struct {
	// Values are the values of the task's input, unless Task.InputText is the only value.
	Values []string `json:"values,omitempty"`
	// Names are the column names of the values, from `scagent map -header`.
	Names []string `json:"names,omitempty"`
	// Seq is the position of the input, from 1. If it is 0, the position follows from the task's
	// index.
	Seq int `json:"seq,omitempty"`
	// Separate says that the input is inserted only at placeholders such as {}. Otherwise, a
	// command without placeholders gets the input as its last argument.
	Separate bool `json:"separate,omitempty"`
	// Places maps paths in the work directory to the paths that those files get on the submitter's
	// host. The key "" applies to all other files, and the key "/" to the checkpoint. A
	// file without an entry keeps its path.
	Places map[string]string `json:"places,omitempty"`
	// On is the name or ID of the only worker that may run this task of a batch.
	On string `json:"on,omitempty"`
	// Outputs and OutputsAlways are copied from the Task. They are set only in results.
	Outputs       []string `json:"outputs,omitempty"`
	OutputsAlways []string `json:"outputs_always,omitempty"`
	// Sent is the value of Task.Sent. It is set only in results.
	Sent *Sent `json:"sent,omitempty"`
	// OutputsTemp is copied from the Task. It is set only in results.
	OutputsTemp []string `json:"outputs_temp,omitempty" codec:",omitempty"`

	// Project is copied from the Task. It is set only in results.
	Project *Project `json:"project,omitempty" codec:",omitempty"`
	// Always is copied from the Task. It is set only in results.
	Always bool `json:"always,omitempty" codec:",omitempty"`
}

// MarshalJSON encodes o, escaping the strings that aren't valid UTF-8.
func (o *Origin) MarshalJSON() ([]byte, error) {
	type fields Origin // the same fields without this method, to avoid recursion
	return encodeJSON(fields(o.converted(rawtext.Escape)))
}

// Unescaped undoes the escaping of MarshalJSON. It returns a copy of o, which was decoded from
// JSON, with the original bytes of all strings. If o is nil, it returns the zero value.
func (o *Origin) Unescaped() Origin { return o.converted(rawtext.Unescape) }

// converted returns a copy of o with convert applied to each path and value. o may be nil.
func (o *Origin) converted(convert func(string) string) Origin {
	if o == nil {
		return Origin{}
	}

	c := *o
	c.Sent = o.Sent.converted(convert)
	for _, list := range []*[]string{&c.Values, &c.Names, &c.Outputs, &c.OutputsAlways, &c.OutputsTemp} {
		*list = slices.Clone(*list)
		for i, text := range *list {
			(*list)[i] = convert(text)
		}
	}

	if len(o.Places) > 0 {
		c.Places = make(map[string]string, len(o.Places))
		for name, at := range o.Places {
			c.Places[convert(name)] = convert(at)
		}
	}
	return c
}
