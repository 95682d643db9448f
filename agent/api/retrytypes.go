package api

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/project"
)

// RetryRequest is the optional body of POST /v1/tasks/{id}/retry. Each field that is set overrides
// the job's original setting, but a new value for an option that OptionsSpec.Apply leaves unchanged
// is an error.
type RetryRequest struct {
	Options OptionsSpec `json:"options"`
	Argv    []string    `json:"argv,omitempty"` // a new command; for a map job, with replacement strings
	Image   *ImageSpec  `json:"image,omitempty"`

	// Env and SecretEnv add variables, replacing any with the same names. A secret variable stays
	// secret.
	Env       map[string]string `json:"env,omitempty"`
	SecretEnv map[string]string `json:"secret_env,omitempty"`

	On     []string `json:"on,omitempty"` // On, Where and Except are as in tasks.Target
	Where  string   `json:"where,omitempty"`
	Except []string `json:"except,omitempty"`

	// Files applies to all tasks. TaskFiles applies to individual tasks of a batch, by index.
	Files     *RetryFiles            `json:"files,omitempty"`
	TaskFiles map[uint32]*RetryFiles `json:"task_files,omitempty"`
	// Project replaces the project of the tasks.
	Project *RetryProject `json:"project,omitempty"`
	// Always applies a task's changes to the project whatever its exit status, as in tasks.Task.
	Always bool `json:"always,omitempty"`

	// Drafts supplies the missing files for the tasks in RetryPreview.Drafts, by index.
	Drafts map[uint32]DraftFiles `json:"drafts,omitempty"`

	// Setup is a new setup command. SetupFiles adds files to the setup, replacing any with the same
	// names. If SetupFiles is set, the setup no longer sees the task's inputs, or the commit of a
	// git task.
	Setup      string      `json:"setup,omitempty"`
	SetupFiles *RetryFiles `json:"setup_files,omitempty"`

	// SetupTimeoutSeconds is a new time limit for the setup.
	SetupTimeoutSeconds float64 `json:"setup_timeout_seconds,omitempty"`

	// Clear lists the settings to reset to 0, such as ClearTimeout. It is needed because a zero in
	// a setting's own field keeps the job's value.
	Clear []string `json:"clear,omitempty"`

	// RoundOnly makes the request fail with CodeNothingToRepeat if no task needs a retry, instead
	// of running all tasks again as a new job. It is sent as JobParameter.
	RoundOnly bool `json:"-"`
}

// The names for RetryRequest.Clear.
const (
	ClearTimeout      = "timeout_seconds"
	ClearSetupTimeout = "setup_timeout_seconds"
	ClearRetry        = "retry"
	ClearPriority     = "priority"
)

// RetryFiles contains input files for a retry. They replace the task's inputs with the same names,
// and the task keeps its other inputs.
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

// RetryProject is a newer version of a job's project directory, for a retry.
type RetryProject struct {
	Project *tasks.Project `json:"project"`
	Parts   []InputSpec    `json:"parts"` // the contents, as packed by package tasks/project

	// Findings says what the submitter has found in the files, see project.FindingsOf.
	Findings map[string]string `json:"findings,omitempty"`
}

// RetryProjectOf returns t's project as a RetryProject. The project's parts must be t's only
// inputs.
func RetryProjectOf(t *tasks.Task) *RetryProject {
	return &RetryProject{Project: t.Project, Parts: bodyOf(t).Inputs, Findings: project.FindingsOf(t)}
}

// RetryPreview answers GET /v1/tasks/{id}/retry. It describes the tasks that a retry would run.
type RetryPreview struct {
	// Files has the first 10,000 files that were sent with these tasks, and whose paths on the submitter's host are known.
	Files []SentFile `json:"files"`
	// Inputs lists the input of each task of a batch. It is set only if the query includes
	// inputs=1.
	Inputs []RetryInput `json:"inputs,omitempty"`
	// Drafts contains the first 100,000 tasks that still need files from the caller, by index.
	Drafts map[uint32]unsent.Draft `json:"drafts,omitempty"`
	// Project is the tasks' project, or nil if they have none.
	Project *tasks.Project `json:"project,omitempty"`

	// Packing is the most recent value of PackingHeader that was sent for the job.
	Packing string `json:"packing,omitempty"`
	// Syntax is the most recent value of SyntaxHeader that was sent for the batch.
	Syntax string `json:"syntax,omitempty"`
	// Checkpoint lists the tasks' checkpoint paths, up to about 10,000.
	Checkpoint []string `json:"checkpoint,omitempty"`
	// UsesImageConfig is set if a task may use entrypoint or own_home, so that a new image must
	// include its configuration.
	UsesImageConfig bool `json:"uses_image_config,omitempty"`
	// PickledCode is set if the tasks are a batch of calls made through the Python package. Sending
	// files can't replace their function or modules.
	PickledCode bool `json:"pickled_code,omitempty"`
	// Script is the name of the script that the tasks run, if they are of the kind file. To replace
	// it, send a separate input with this name.
	Script string `json:"script,omitempty"`
}

// Fit prepares a new image for the retry. It removes the image's configuration unless the tasks use
// it. image may be nil.
func (p *RetryPreview) Fit(image *ImageSpec) *ImageSpec {
	if p.UsesImageConfig {
		return image
	}
	return image.WithoutConfig()
}

// SentFile is a file that was sent with a task.
type SentFile struct {
	Name   string `json:"name"`              // its name in the work directory
	InTree bool   `json:"in_tree,omitempty"` // it was sent as a part of a directory
	Path   string `json:"path"`              // its path on the submitting host
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// RetryInput describes the input of one task in a batch, as recorded in its tasks.Origin.
type RetryInput struct {
	Index  uint32   `json:"index"`
	Seq    int      `json:"seq"`
	Values []string `json:"values"`
	Names  []string `json:"names,omitempty"`
}

// SourcesHeader says where the files of a submission or a retry are on the submitting host. Its
// value becomes tasks.Options.Sources.
const SourcesHeader = "Scagent-Sources"

// PackingHeader says how the directories of a submission or a retry were packed. Its value becomes
// tasks.Options.Packing.
const PackingHeader = "Scagent-Packing"

// SyntaxHeader gives the syntax of a batch's replacement strings. Its value becomes
// tasks.Options.Syntax.
const SyntaxHeader = "Scagent-Syntax"

// CodeNotRepeatable is the error code for tasks that the API cannot submit again.
const CodeNotRepeatable = "not_repeatable"

// CodeNothingToRepeat is the error code for a retry with RetryRequest.RoundOnly when no task needs
// to run again.
const CodeNothingToRepeat = "nothing_to_repeat"
