package api

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/notes"
)

// taskBody is the JSON form of a task. It embeds tasks.Task, which is encoded by its own tags, and
// adds fields for the contents and inputs.
type taskBody struct {
	tasks.Task
	taskBytes
	setupBody
	checkpointBody
	ContentBase64 *[]byte     `json:"content_base64,omitempty"`
	Blob          string      `json:"blob,omitempty"`         // in place of content_base64
	StdinBase64   *[]byte     `json:"stdin_base64,omitempty"` // if absent, standard input is closed
	StdinBlob     string      `json:"stdin_blob,omitempty"`   // in place of stdin_base64
	TreeBase64    *[]byte     `json:"tree_base64,omitempty"`  // directories for the work directory, packed by package tree
	TreeBlob      string      `json:"tree_blob,omitempty"`    // in place of tree_base64
	Inputs        []InputSpec `json:"inputs,omitempty"`
	ImageSpec     *ImageSpec  `json:"image,omitempty"`
}

// InputSpec is a file for the work directory.
type InputSpec struct {
	Name          string `json:"name"`
	NameBase64    []byte `json:"name_base64,omitempty"` // used instead of name if that isn't valid UTF-8
	ContentBase64 []byte `json:"content_base64,omitzero"`
	Blob          string `json:"blob,omitempty"`
	Mode          uint32 `json:"mode,omitempty"` // decimal permission bits; absent: 0644
	Type          string `json:"type,omitempty"` // dir, symlink (the content is the target), or absent for a file
	ModTime       *Time  `json:"mod_time,omitempty"`
}

// The types of inputs and outputs that are not regular files.
const (
	TypeDir     = "dir"
	TypeSymlink = "symlink"
	TypeTree    = "tree" // files packed into one tree; only for outputs, with tasks.Task.PackOutputs
)

// submitBody is a SubmitRequest as the agent parses it.
type submitBody struct {
	Task    taskBody     `json:"task"`
	Target  tasks.Target `json:"target"`
	Options OptionsSpec  `json:"options"`
}

// SubmitBody returns a value that encodes to the body of POST /v1/tasks for the task and target of
// s. Unlike with a SubmitRequest, the caller's encoder decides whether HTML characters are escaped.
func SubmitBody(s *tasks.Submission, options OptionsSpec) any {
	return submitBody{bodyOf(&s.Task), s.Target, options}
}

// batchBody is a BatchTask as the agent parses it.
type batchBody struct {
	Index  *uint32 `json:"index,omitempty"`
	Unsent bool    `json:"unsent,omitempty"`
	taskBody
}

// bodyOf returns a task as clients send it.
func bodyOf(t *tasks.Task) taskBody {
	b := taskBody{Task: *t}
	b.Metadata = notes.AllMetadata(t)
	b.taskBytes = splitBytes(&b.Task)
	b.ContentBase64, b.Blob = fieldsOf(t.Content)
	b.StdinBase64, b.StdinBlob = fieldsOf(t.Stdin)
	b.TreeBase64, b.TreeBlob = fieldsOf(t.Tree)
	b.setupBody = setupBodyOf(t.Setup)
	b.checkpointBody = checkpointBodyOf(t.Checkpoint)

	b.ImageSpec = ImageSpecOf(t.Image)
	if !t.HasOwnHome() {
		b.ImageSpec = b.ImageSpec.WithoutConfig()
	}

	for i := range t.Inputs {
		b.Inputs = append(b.Inputs, inputSpecOf(&t.Inputs[i]))
	}
	return b
}

// inputSpecOf returns a file as clients send it.
func inputSpecOf(in *tasks.Input) InputSpec {
	spec := InputSpec{
		Mode:          in.Mode & uint32(fs.ModePerm),
		Type:          FileType(fs.FileMode(in.Mode)),
		ContentBase64: in.Inline,
		Blob:          in.Blob,
	}
	spec.Name, spec.NameBase64 = splitText(in.Name)
	if !in.ModTime.IsZero() {
		spec.ModTime = &Time{in.ModTime}
	}
	return spec
}

// fieldsOf splits c into its two JSON fields: the inline bytes and the blob hash. At most one of
// them is set.
func fieldsOf(c *tasks.Content) (inline *[]byte, hash string) {
	switch {
	case c == nil:
		return nil, ""
	case c.Blob != "":
		return nil, c.Blob
	}
	return &c.Inline, ""
}

// task returns the task, with the contents from the JSON fields.
func (b *taskBody) task() (tasks.Task, error) {
	t := b.Task
	notes.SetAllMetadata(&t, maps.Clone(t.Metadata))
	t.Image = b.ImageSpec.Image()
	err := b.join(&t)
	if err != nil {
		return t, err
	}

	if t.Content, err = contentOf(b.ContentBase64, b.Blob, "task.content_base64", "task.blob"); err != nil {
		return t, err
	}
	if t.Content != nil && t.Kind == tasks.Function && !t.ArgInBlob { // only Go programs use Content for packed arguments
		return t, BadTask("task.content_base64 and task.blob can't be used with a function")
	}
	t.FileValue = t.Kind == tasks.Function || t.Kind.HasCallee()

	if t.Stdin, err = contentOf(b.StdinBase64, b.StdinBlob, "task.stdin_base64", "task.stdin_blob"); err != nil {
		return t, err
	}
	if t.Tree, err = contentOf(b.TreeBase64, b.TreeBlob, "task.tree_base64", "task.tree_blob"); err != nil {
		return t, err
	}

	for i := range b.Inputs {
		in, err := b.Inputs[i].input(fmt.Sprintf("task.inputs[%d].", i))
		if err != nil {
			return t, err
		}
		t.Inputs = append(t.Inputs, in)
	}

	if t.Checkpoint, err = b.checkpoint(); err != nil {
		return t, err
	}

	t.Setup, err = b.setup(t.Inputs)
	return t, err
}

// input converts in to a tasks.Input. at is the JSON path of in, which error messages put before a
// field's name.
func (in *InputSpec) input(at string) (tasks.Input, error) {
	c, err := contentOf(&in.ContentBase64, in.Blob, at+"content_base64", at+"blob")
	if err != nil {
		return tasks.Input{}, err
	}

	mode := in.Mode
	switch in.Type {
	case "":
	case TypeDir:
		mode |= uint32(fs.ModeDir)
	case TypeSymlink:
		mode |= uint32(fs.ModeSymlink)
	default:
		return tasks.Input{}, BadTask("invalid %stype %.40q: expected %s or %s, or no value for a file", at, in.Type, TypeDir, TypeSymlink)
	}

	to := tasks.Input{Name: in.Name, Mode: mode, Content: *c}
	if in.NameBase64 != nil {
		to.Name = string(in.NameBase64)
	}
	if in.ModTime != nil {
		to.ModTime = in.ModTime.Time
	}
	return to, nil
}

// contentOf builds a Content from its two JSON fields: the inline bytes and the blob hash. It
// returns nil if neither is set, and an error if both are. field and blobField are their names, for
// that error.
func contentOf(inline *[]byte, hash, field, blobField string) (*tasks.Content, error) {
	if inline == nil && hash == "" {
		return nil, nil
	}

	c := &tasks.Content{Blob: hash}
	if inline != nil {
		c.Inline = *inline
	}
	if hash != "" && len(c.Inline) > 0 {
		return nil, BadTask("%s and %s can't be used together", field, blobField)
	}
	return c, nil
}

// TaskSpec is the task in a request. It has the fields of tasks.Task, and TaskSpec(t) converts one.
// The agent must already have any contents that it refers to by hash. Client.PutBlob uploads them.
type TaskSpec tasks.Task

// Task returns s as a tasks.Task, without copying it.
func (s *TaskSpec) Task() *tasks.Task { return (*tasks.Task)(s) }

// MarshalJSON encodes the task as the HTTP API describes it.
func (s TaskSpec) MarshalJSON() ([]byte, error) { return json.Marshal(bodyOf(s.Task())) }

// BatchTask is one task of a batch. Its Index appears in its events and in SCAGENT_INDEX, and
// defaults to the previous task's index plus 1, or 0 for the first task.
type BatchTask struct {
	Index *uint32 `json:"index,omitempty"`
	TaskSpec

	// Unsent marks a placeholder for a task that the client couldn't create. Nothing runs, but it
	// counts as a failure for OptionsSpec.Halt.
	Unsent bool `json:"unsent,omitempty"`
}

// MarshalJSON returns the task with its index.
func (t BatchTask) MarshalJSON() ([]byte, error) {
	return json.Marshal(batchBody{t.Index, t.Unsent, bodyOf(t.Task())})
}
