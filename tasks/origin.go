package tasks

import (
	"slices"

	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// Origin is what the submitter knows of a task of scagent map, or of scagent submit -detach.
//
// In JSON, a text that is not UTF-8 is a NUL, "base64:" and its bytes in that encoding; see Unescaped.
type Origin struct {
	// Values are the values of the input, if InputText is not the only one.
	Values []string `json:"values,omitempty"`
	// Names are the names of the values, with -header.
	Names []string `json:"names,omitempty"`
	// Seq is the position of the input, from 1. Zero means that it follows from the index of the task.
	Seq int `json:"seq,omitempty"`
	// Separate says that a command gets the input only where a replacement string says so. Other commands without
	// replacement strings get it as their last argument.
	Separate bool `json:"separate,omitempty"`
	// Places has the paths that files of the task get on the submitter's host, by their path in the work directory.
	// The path "" stands for all others, and CheckpointPlace for the checkpoint. Without a place, a file keeps its path.
	Places map[string]string `json:"places,omitempty"`
	// On is the name or id of the only worker that may run this task of a batch.
	On string `json:"on,omitempty"`
	// Outputs and OutputsAlways are the patterns of the task. Only results have them here.
	Outputs       []string `json:"outputs,omitempty"`
	OutputsAlways []string `json:"outputs_always,omitempty"`
	// Sent is that of Task.Sent. Only results have it here.
	Sent *Sent `json:"sent,omitempty"`
	// OutputsTemp is as Outputs. Results of releases up to 5 lack it.
	OutputsTemp []string `json:"outputs_temp,omitempty" codec:",omitempty"`

	// Project is that of the task. Only results have it here.
	Project *Project `json:"project,omitempty" codec:",omitempty"`
	// Always is that of the task. Only results have it here.
	Always bool `json:"always,omitempty" codec:",omitempty"`
}

// MarshalJSON escapes the texts that are not UTF-8.
func (o *Origin) MarshalJSON() ([]byte, error) {
	type fields Origin // without this method
	return encodeJSON(fields(o.converted(rawtext.Escape)))
}

// Unescaped returns a copy of an Origin from JSON, with the original bytes of all texts. For nil it returns the zero value.
func (o *Origin) Unescaped() Origin { return o.converted(rawtext.Unescape) }

// converted returns a copy of o in which a function has replaced each path and value.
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
