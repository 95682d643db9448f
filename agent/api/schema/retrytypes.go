package schema

import "github.com/scagent/scagent/tasks"

// RetryRequest is the optional body of POST /v1/tasks/{id}/retry. What is set replaces that of the job.
type RetryRequest struct {
	Options OptionsSpec `json:"options"`
	Argv    []string    `json:"argv,omitempty"` // a new command; for a run of map, with replacement strings
	Image   *ImageSpec  `json:"image,omitempty"`

	// Env and SecretEnv replace the variables with the same names, or are added. A secret variable stays secret.
	Env       map[string]string `json:"env,omitempty"`
	SecretEnv map[string]string `json:"secret_env,omitempty"`

	On     []string `json:"on,omitempty"` // this and the next fields are those of tasks.Target
	Where  string   `json:"where,omitempty"`
	Except []string `json:"except,omitempty"`

	// Files are for all tasks, and TaskFiles for those of a batch by their index.
	Files     *RetryFiles            `json:"files,omitempty"`
	TaskFiles map[uint32]*RetryFiles `json:"task_files,omitempty"`
	// Project replaces the project of the tasks.
	Project *RetryProject `json:"project,omitempty"`
	// Always sets tasks.Task.Always.
	Always bool `json:"always,omitempty"`

	// Drafts completes the tasks of RetryPreview.Drafts.
	Drafts map[uint32]DraftFiles `json:"drafts,omitempty"`

	// Setup is a new line for the setup. SetupFiles replace files of the setup, or are added to them. A setup that
	// has seen the inputs of its task then sees only these, and no setup sees the commit of a repository any more.
	Setup      string      `json:"setup,omitempty"`
	SetupFiles *RetryFiles `json:"setup_files,omitempty"`

	// SetupTimeoutSeconds is a new time limit for the setup.
	SetupTimeoutSeconds float64 `json:"setup_timeout_seconds,omitempty"`

	// Clear names the values that become 0, such as ClearTimeout. A zero in their own fields keeps the value of the job.
	Clear []string `json:"clear,omitempty"`

	// RoundOnly makes it the error CodeNothingToRepeat if no task needs a retry, in place of running all as a new job. It
	// travels as JobParameter.
	RoundOnly bool `json:"-"`
}

// The names for RetryRequest.Clear.
const (
	ClearTimeout      = "timeout_seconds"
	ClearSetupTimeout = "setup_timeout_seconds"
	ClearRetry        = "retry"
	ClearPriority     = "priority"
)

// RetryFiles are inputs that replace those of a task with the same names. The task keeps its other inputs.
type RetryFiles struct {
	Inputs     []InputSpec `json:"inputs,omitempty"`
	TreeBase64 *[]byte     `json:"tree_base64,omitempty"`
	TreeBlob   string      `json:"tree_blob,omitempty"`
	Remove     []string    `json:"remove,omitempty"` // names of inputs that the task no longer gets
}

// RetryFilesOf returns the Inputs and the Tree of a task as RetryFiles.
func RetryFilesOf(t *tasks.Task) *RetryFiles {
	b := bodyOf(t)
	return &RetryFiles{Inputs: b.Inputs, TreeBase64: b.TreeBase64, TreeBlob: b.TreeBlob}
}

// RetryProject is a newer state of a project.
type RetryProject struct {
	Project *tasks.Project `json:"project"`
	Parts   []InputSpec    `json:"parts"` // see package tasks/project
}

// RetryProjectOf returns the project of a task that has no other inputs than its parts.
func RetryProjectOf(t *tasks.Task) *RetryProject {
	return &RetryProject{Project: t.Project, Parts: bodyOf(t).Inputs}
}

// RetryPreview answers GET /v1/tasks/{id}/retry. It describes the tasks that a retry would run.
type RetryPreview struct {
	// Files has the first 10,000 files that were sent with these tasks, and whose paths on the submitter's host are known.
	Files []SentFile `json:"files"`
	// Inputs has the inputs of the tasks of a batch, if the query has inputs=1.
	Inputs []RetryInput `json:"inputs,omitempty"`
	// Drafts has the first 100,000 tasks that lack files of the caller, by their index.
	Drafts map[uint32]tasks.Draft `json:"drafts,omitempty"`
	// Project is that of the tasks, or nil.
	Project *tasks.Project `json:"project,omitempty"`

	// Packing is the newest text of PackingHeader that the job has.
	Packing string `json:"packing,omitempty"`
	// Syntax is the newest text of SyntaxHeader that a batch has.
	Syntax string `json:"syntax,omitempty"`
	// Checkpoint has the paths of the checkpoints of these tasks, up to about 10,000.
	Checkpoint []string `json:"checkpoint,omitempty"`
	// UsesImageConfig says that a new image needs its configuration, because a task may have entrypoint or own_home.
	UsesImageConfig bool `json:"uses_image_config,omitempty"`
	// PickledCode says that the tasks are calls of the package for Python, whose function and modules no file replaces.
	PickledCode bool `json:"pickled_code,omitempty"`
	// Script is the name of the file that tasks of the kind file run. Only a separate input with this name replaces it.
	Script string `json:"script,omitempty"`
}

// Fit returns a new image, which may be nil, without the parts that the tasks do not use and older agents reject.
func (p *RetryPreview) Fit(image *ImageSpec) *ImageSpec {
	if p.UsesImageConfig {
		return image
	}
	return image.WithoutConfig()
}

// SentFile is a file that was sent with a task.
type SentFile struct {
	Name   string `json:"name"`              // in the work directory
	InTree bool   `json:"in_tree,omitempty"` // it was sent as a part of a directory
	Path   string `json:"path"`              // on the host of the submitter
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// RetryInput is the input of a task of a batch, see tasks.Origin.
type RetryInput struct {
	Index  uint32   `json:"index"`
	Seq    int      `json:"seq"`
	Values []string `json:"values"`
	Names  []string `json:"names,omitempty"`
}

// SourcesHeader says where the files of a submission or a retry are on the submitter's host. It has
// tasks.Options.Sources. Older agents ignore it.
const SourcesHeader = "Scagent-Sources"

// PackingHeader says how the directories of a submission or a retry were packed. It has tasks.Options.Packing. Older agents
// ignore it.
const PackingHeader = "Scagent-Packing"

// SyntaxHeader says how the replacement strings of a batch are read. It has tasks.Options.Syntax. Older agents ignore it.
const SyntaxHeader = "Scagent-Syntax"

// CodeNotRepeatable is the error code for tasks that the API cannot submit again.
const CodeNotRepeatable = "not_repeatable"

// CodeNothingToRepeat is the error code of a retry with RetryRequest.RoundOnly for which no task is left.
const CodeNothingToRepeat = "nothing_to_repeat"
