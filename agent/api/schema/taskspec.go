package schema

import (
	"encoding/json"
	"fmt"
	"io/fs"

	"github.com/scagent/scagent/tasks"
)

// taskBody is a task in JSON: the fields of tasks.Task by their tags, and its contents and inputs.
type taskBody struct {
	tasks.Task
	taskBytes
	setupBody
	checkpointBody
	ContentBase64 *[]byte     `json:"content_base64,omitempty"`
	Blob          string      `json:"blob,omitempty"`         // in place of content_base64
	StdinBase64   *[]byte     `json:"stdin_base64,omitempty"` // absent: closed
	StdinBlob     string      `json:"stdin_blob,omitempty"`   // in place of stdin_base64
	TreeBase64    *[]byte     `json:"tree_base64,omitempty"`  // directories for the work directory, see package tree
	TreeBlob      string      `json:"tree_blob,omitempty"`    // in place of tree_base64
	Inputs        []InputSpec `json:"inputs,omitempty"`
	ImageSpec     *ImageSpec  `json:"image,omitempty"`
}

// InputSpec is a file for the work directory.
type InputSpec struct {
	Name          string `json:"name"`
	NameBase64    []byte `json:"name_base64,omitempty"` // in place of name, where that is not UTF-8
	ContentBase64 []byte `json:"content_base64,omitzero"`
	Blob          string `json:"blob,omitempty"`
	Mode          uint32 `json:"mode,omitempty"` // decimal permission bits; absent: 0644
	Type          string `json:"type,omitempty"` // dir, or symlink, whose content is its target; absent: a file
	ModTime       *Time  `json:"mod_time,omitempty"`
}

// The types of inputs and outputs that are not regular files.
const (
	TypeDir     = "dir"
	TypeSymlink = "symlink"
	TypeTree    = "tree" // only for outputs, see tasks.Task.PackOutputs
)

// submitBody is a SubmitRequest as the agent parses it.
type submitBody struct {
	Task    taskBody     `json:"task"`
	Target  tasks.Target `json:"target"`
	Options OptionsSpec  `json:"options"`
}

// SubmitBody returns a value whose JSON is the body of POST /v1/tasks for the task and the target of s.
// Unlike a SubmitRequest, it leaves the escaping of HTML to the caller's encoder.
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

// fieldsOf returns the values of the two fields for a content, of which at most one is set.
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
	t.Image = b.ImageSpec.Image()
	err := b.join(&t)
	if err != nil {
		return t, err
	}

	if t.Content, err = contentOf(b.ContentBase64, b.Blob, "task.content_base64", "task.blob"); err != nil {
		return t, err
	}
	if t.Content != nil && t.Kind == tasks.Function && !t.ArgInBlob { // only Go programs set it to packed arguments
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

// input returns the file. at is the path of its fields, for errors.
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

// contentOf returns the content in two fields, of which at most one may be set, or nil if
// neither is.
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

// TaskSpec is the task of a request. It is either in Task, which has all features, or in the other
// fields, which suffice for simple tasks. The other fields count only if Task has no kind.
type TaskSpec struct {
	// Task is sent unchanged. The agent must have all contents that it refers to by hash,
	// see Client.PutBlob.
	Task tasks.Task `json:"-"`

	Kind          tasks.Kind        `json:"kind"`
	Argv          []string          `json:"argv,omitempty"`
	Shell         string            `json:"shell,omitempty"`
	Name          string            `json:"name,omitempty"`
	Args          []json.RawMessage `json:"args,omitempty"`
	ContentBase64 []byte            `json:"content_base64,omitzero"`
	Blob          string            `json:"blob,omitempty"`
	Interpreter   string            `json:"interpreter,omitempty"`
	URL           string            `json:"url,omitempty"`
	Ref           string            `json:"ref,omitempty"`
	Pre           [][]string        `json:"pre,omitempty"`
	Post          [][]string        `json:"post,omitempty"`
	Source        string            `json:"source,omitempty"`
	Callee        *tasks.Callee     `json:"callee,omitempty"`
	Env           map[string]string `json:"env,omitempty"`
	Dir           string            `json:"dir,omitempty"`
	StdinBase64   *[]byte           `json:"stdin_base64,omitempty"` // absent: closed
	StdinBlob     string            `json:"stdin_blob,omitempty"`   // a blob in place of stdin_base64
	Inputs        []InputSpec       `json:"inputs,omitempty"`
	Outputs       []string          `json:"outputs,omitempty"`
	OutputsAlways []string          `json:"outputs_always,omitempty"`
	OutputsTemp   []string          `json:"outputs_temp,omitempty"`
	Image         *ImageSpec        `json:"image,omitempty"`
	Entrypoint    bool              `json:"entrypoint,omitempty"`
	Mounts        []tasks.Mount     `json:"mounts,omitempty"`
	Project       *tasks.Project    `json:"project,omitempty"`
	Always        bool              `json:"always,omitempty"`
	OwnHome       bool              `json:"own_home,omitempty"`
	HostHome      bool              `json:"host_home,omitempty"`
	Discard       []string          `json:"discard,omitempty"`
	SecretEnv     map[string]string `json:"secret_env,omitempty"`

	// Setup is the line of a tasks.Setup. It sees Inputs if SetupInputs is nil, and else only SetupInputs.
	Setup               string      `json:"setup,omitempty"`
	SetupInputs         []InputSpec `json:"setup_inputs,omitzero"`
	SetupWithoutCommit  bool        `json:"setup_without_commit,omitempty"` // as in tasks.Setup
	SetupTimeoutSeconds float64     `json:"setup_timeout_seconds,omitempty"`
	SetupCopy           bool        `json:"setup_copy,omitempty"`

	// These are the Paths of a tasks.Checkpoint, and its Every.
	Checkpoint             []string `json:"checkpoint,omitempty"`
	CheckpointEverySeconds float64  `json:"checkpoint_every_seconds,omitempty"`
}

// simpleSpec is a TaskSpec without its Task.
type simpleSpec TaskSpec

// MarshalJSON returns the task.
func (s TaskSpec) MarshalJSON() ([]byte, error) {
	if s.Task.Kind != "" {
		return json.Marshal(bodyOf(&s.Task))
	}
	return json.Marshal(simpleSpec(s))
}

// SpecOf returns the spec of a task.
func SpecOf(t *tasks.Task) TaskSpec {
	var s simpleSpec
	if b, err := json.Marshal(bodyOf(t)); err == nil {
		_ = json.Unmarshal(b, &s) // for programs that read the fields; the agent gets Task
	}
	s.Task = *t
	return TaskSpec(s)
}

// BatchTask is a task of a batch. The index appears in its events and in SCAGENT_INDEX.
// Absent: the number of tasks before it.
type BatchTask struct {
	Index *uint32 `json:"index,omitempty"`
	TaskSpec

	// Unsent stands for a task that the client could not make. Nothing runs, and OptionsSpec.Halt counts a failure.
	Unsent bool `json:"unsent,omitempty"`
}

// MarshalJSON returns the task with its index.
func (t BatchTask) MarshalJSON() ([]byte, error) {
	if t.Task.Kind != "" {
		return json.Marshal(batchBody{t.Index, t.Unsent, bodyOf(&t.Task)})
	}
	return json.Marshal(struct {
		Index  *uint32 `json:"index,omitempty"`
		Unsent bool    `json:"unsent,omitempty"`
		simpleSpec
	}{t.Index, t.Unsent, simpleSpec(t.TaskSpec)})
}
