package api

import (
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// maxSetupSeconds bounds the timeout of a setup, so that it fits into a time.Duration.
const maxSetupSeconds = 1e9

// setupBody is the JSON form of a tasks.Setup. A task without a setup omits all these fields.
type setupBody struct {
	SetupLine       *string      `json:"setup,omitempty"`
	SetupBase64     []byte       `json:"setup_base64,omitempty"` // used instead of setup if that isn't valid UTF-8
	SetupInputs     []setupInput `json:"setup_inputs,omitzero"`  // if present, even when empty, it sets tasks.Setup.Apart
	SetupTreeBase64 *[]byte      `json:"setup_tree_base64,omitempty"`
	SetupTreeBlob   string       `json:"setup_tree_blob,omitempty"` // in place of setup_tree_base64
	SetupTaskEnv    []string     `json:"setup_task_env,omitempty"`

	SetupWithoutCommit  bool    `json:"setup_without_commit,omitempty"`
	SetupTimeoutSeconds float64 `json:"setup_timeout_seconds,omitempty"`
	SetupCopy           bool    `json:"setup_copy,omitempty"`
}

// setupInput is an element of setup_inputs: a file, or the name of one of the task's inputs.
type setupInput struct {
	InputSpec
	isName bool
}

// UnmarshalJSONFrom accepts either an InputSpec object or a string, which is the name of one of the
// task's inputs. Unlike UnmarshalJSON, it keeps the caller's options, and the path in errors.
func (in *setupInput) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	in.isName = d.PeekKind() == jsontext.KindString
	if in.isName {
		return jsonv2.UnmarshalDecode(d, &in.Name)
	}
	return jsonv2.UnmarshalDecode(d, &in.InputSpec)
}

// setupBodyOf converts s, which may be nil, to its JSON form.
func setupBodyOf(s *tasks.Setup) (b setupBody) {
	if s == nil {
		return b
	}

	if isOdd(s.Line) {
		b.SetupBase64 = []byte(s.Line)
	} else {
		b.SetupLine = &s.Line
	}
	b.SetupTreeBase64, b.SetupTreeBlob = fieldsOf(s.Tree)
	b.SetupTaskEnv = s.TaskEnv
	b.SetupWithoutCommit = s.WithoutCommit
	b.SetupTimeoutSeconds = s.Timeout.Seconds()
	b.SetupCopy = s.Copy

	if s.Apart || len(s.Inputs) > 0 {
		b.SetupInputs = each(s.Inputs, func(in tasks.Input) setupInput { return setupInput{InputSpec: inputSpecOf(&in)} })
	}
	return b
}

// setup converts b to a tasks.Setup, or returns nil if the task has no setup. inputs are the task's
// inputs, to which setup_inputs can refer by name.
func (b *setupBody) setup(inputs []tasks.Input) (*tasks.Setup, error) {
	tree, err := contentOf(b.SetupTreeBase64, b.SetupTreeBlob, "task.setup_tree_base64", "task.setup_tree_blob")
	if err != nil {
		return nil, err
	}
	if b.SetupTimeoutSeconds < 0 || b.SetupTimeoutSeconds > maxSetupSeconds {
		return nil, BadTask("invalid task.setup_timeout_seconds %v: expected 0 to %.0f", b.SetupTimeoutSeconds, maxSetupSeconds)
	}

	s := &tasks.Setup{
		Apart:         b.SetupInputs != nil || tree != nil || b.SetupWithoutCommit,
		Tree:          tree,
		WithoutCommit: b.SetupWithoutCommit,
		TaskEnv:       b.SetupTaskEnv,
		Timeout:       time.Duration(math.Round(b.SetupTimeoutSeconds * float64(time.Second))),
		Copy:          b.SetupCopy,
	}

	switch {
	case b.SetupLine != nil && b.SetupBase64 != nil:
		return nil, BadTask("task.setup and task.setup_base64 can't be used together")
	case b.SetupLine != nil:
		s.Line = *b.SetupLine
	case b.SetupBase64 != nil:
		s.Line = string(b.SetupBase64)
	case s.Apart, len(s.TaskEnv) > 0, s.Timeout > 0, s.Copy:
		return nil, BadTask("setup_inputs and the other setup fields require task.setup")
	default:
		return nil, nil
	}

	if len(b.SetupInputs) > tasks.MaxInputs {
		return nil, BadTask("setup_inputs has %d files, but the limit is %d; hint: pack them into an archive", len(b.SetupInputs), tasks.MaxInputs)
	}

	var index inputIndex
	if len(b.SetupInputs) > 0 {
		index = indexOf(inputs)
	}
	for i := range b.SetupInputs {
		files, err := b.SetupInputs[i].files(fmt.Sprintf("task.setup_inputs[%d]", i), index)
		if err != nil {
			return nil, err
		}

		s.Inputs = append(s.Inputs, files...)
		if len(s.Inputs) > tasks.MaxInputs {
			break // Validate rejects them
		}
	}
	return s, nil
}

// files returns the files that this element of setup_inputs refers to. The name of a directory
// includes all inputs below it.
func (in *setupInput) files(field string, inputs inputIndex) ([]tasks.Input, error) {
	if !in.isName {
		file, err := in.input(field + ".")
		return []tasks.Input{file}, err
	}

	named := inputs.below(in.Name)
	if len(named) == 0 {
		return nil, BadTask("invalid %s %.200q: expected a name from task.inputs, or an input object", field, in.Name)
	}
	return named, nil
}

// inputIndex looks up a task's inputs by name, or by the name of a directory that contains them.
type inputIndex struct {
	inputs []tasks.Input
	keys   []string // for each input, its clean name and a slash
	sorted []int    // the positions of the inputs, in the order of their keys
}

func indexOf(inputs []tasks.Input) inputIndex {
	x := inputIndex{inputs: inputs}
	for i := range inputs {
		x.keys = append(x.keys, path.Clean(inputs[i].Name)+"/")
		x.sorted = append(x.sorted, i)
	}

	slices.SortFunc(x.sorted, func(a, b int) int { return strings.Compare(x.keys[a], x.keys[b]) })
	return x
}

// below returns the input with this name and all inputs below it, in their original order.
func (x inputIndex) below(name string) (found []tasks.Input) {
	key := path.Clean(name) + "/"
	first, _ := slices.BinarySearchFunc(x.sorted, key, func(i int, key string) int { return strings.Compare(x.keys[i], key) })

	end := first
	for end < len(x.sorted) && strings.HasPrefix(x.keys[x.sorted[end]], key) {
		end++
	}

	for _, i := range slices.Sorted(slices.Values(x.sorted[first:end])) {
		found = append(found, x.inputs[i])
	}
	return found
}

// SetupTimeout returns the new time limit for the setup, or 0 if it is unchanged.
func (r *RetryRequest) SetupTimeout() (time.Duration, error) {
	if r.SetupTimeoutSeconds < 0 || r.SetupTimeoutSeconds > maxSetupSeconds {
		return 0, BadRequest("invalid setup_timeout_seconds %v: expected 0 to %.0f", r.SetupTimeoutSeconds, maxSetupSeconds)
	}
	return time.Duration(math.Round(r.SetupTimeoutSeconds * float64(time.Second))), nil
}
