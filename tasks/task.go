package tasks

import (
	"encoding/json"
	"io/fs"
	"runtime"
	"slices"
	"time"
)

// Kind says what a task runs, and so which fields of Task apply.
type Kind string

// The kinds of task.
const (
	Command  Kind = "command"  // a program on the worker, given by Task.Argv or Task.Shell
	File     Kind = "file"     // a script uploaded in Task.Content, run by an interpreter
	Git      Kind = "git"      // a command in a checkout of the repository Task.URL
	Function Kind = "function" // a Go function that is registered on the worker
	JS       Kind = "js"       // a JavaScript function, with its code in Task.Source
	Python   Kind = "python"   // a function in a Python file; see Callee
	Node     Kind = "node"     // a function that a Node.js module exports; see Callee
)

// HasCallee reports whether k is Python or Node. Such tasks call a function in an interpreter that
// keeps running between calls; see Callee.
func (k Kind) HasCallee() bool { return k == Python || k == Node }

// RunsPrograms reports whether tasks of this kind run as a process in a work directory. That is
// true for all kinds except Function and JS.
func (k Kind) RunsPrograms() bool {
	switch k {
	case Command, File, Git, Python, Node:
		return true
	}
	return false
}

// ReturnsValue reports whether tasks of this kind call a function, and so have arguments and a
// return value.
func (k Kind) ReturnsValue() bool { return k == Function || k == JS || k.HasCallee() }

// Platform is the operating system and architecture of this program, such as "linux/amd64".
const Platform = runtime.GOOS + "/" + runtime.GOARCH

// Size limits for a task.
const (
	MaxArgvBytes   = 128 << 10 // one argument or environment value (the kernel's MAX_ARG_STRLEN)
	MaxSpecBytes   = 768 << 10 // a whole encoded task, so that it fits into one network frame
	MaxInlineBytes = 64 << 10  // Content.Inline; larger contents are sent as blobs
	MaxInputs      = 10_000    // the number of files in Task.Inputs
	MaxNameBytes   = 4096      // the path of an input or output
	MaxNameParts   = 128       // the number of components in such a path, including the file name
)

// Task is a unit of work, such as a command or a function call. Its Kind decides which other fields
// apply, and Validate rejects most of the rest. A simple command needs only two fields:
//
//	tasks.Task{Kind: tasks.Command, Argv: []string{"uptime"}}
//
// For a Go function, use Func.Task. To upload local files with a task, use agent.JobSpec. A Task is
// a plain value, and must not be modified after its submission.
//
// The json tags are the field names in the agent's HTTP API. Contents and inputs have none, because
// each takes several fields there; see package agent/api.
type Task struct {
	// Kind says what the task runs. It is required.
	Kind Kind `json:"kind"`

	Argv  []string `json:"argv,omitempty"`  // the program and its arguments
	Shell string   `json:"shell,omitempty"` // a shell command, instead of Argv; see also SetShell

	// Name is the name of the function to call, or of the script in a File task. For Node, an empty
	// name selects the default export.
	Name string `json:"name,omitempty"`
	// Args are the arguments, as JSON. A function takes any JSON values, and a File task takes JSON
	// strings (see JSONWord).
	Args []json.RawMessage `json:"args,omitempty"`

	// Metadata is passed to the task. The agent adds the metadata of the submitter's context (see
	// WithMetadata). Keys that begin with "scagent-" are reserved.
	Metadata map[string]string `json:"metadata,omitempty"`

	Content     *Content `json:"-"`                     // the script of a File task, or a function's large argument
	Interpreter string   `json:"interpreter,omitempty"` // the program that runs the script or the Shell command

	URL  string     `json:"url,omitempty"`  // the git repository to check out
	Ref  string     `json:"ref,omitempty"`  // its branch, tag or commit
	Pre  [][]string `json:"pre,omitempty"`  // commands that a Git task runs before Argv
	Post [][]string `json:"post,omitempty"` // commands that a Git task runs after Argv

	Source string  `json:"source,omitempty"` // the code of a JS task's function
	Callee *Callee `json:"callee,omitempty"` // locates the function of a Python or Node task

	Env   map[string]string `json:"env,omitempty"` // variables added to the task's otherwise clean environment
	Dir   string            `json:"dir,omitempty"` // an existing directory on the worker to run in, as an absolute path
	Stdin *Content          `json:"-"`             // standard input; if nil, it is empty
	// StdinStream, instead of Stdin, is the name of a stream on the submitting agent, which may
	// still be written while the task runs. The name is 64 hexadecimal digits; see
	// agent.Agent.PutStream.
	StdinStream string   `json:"stdin_stream,omitempty"`
	Inputs      []Input  `json:"-"`                 // files to put into the work directory
	Tree        *Content `json:"-"`                 // a tree of files to unpack there before Inputs; see package tasks/tree
	Outputs     []string `json:"outputs,omitempty"` // glob patterns of files to return, relative to the work directory or Dir
	// OutputsAlways are further patterns like Outputs. Their files keep their names on the
	// submitter's host even if the task fails, whereas other files then get the suffix .failed.
	OutputsAlways []string `json:"outputs_always,omitempty"`
	// OutputsTemp are patterns of files that stay on the worker, for later jobs to use (see
	// Outcome.Temp). The task runs again if they are lost, so Options.Attempts must be above 1.
	OutputsTemp []string `json:"outputs_temp,omitempty"`
	// JobInputs select output files of earlier jobs. The master adds them to Inputs when those jobs
	// have ended.
	JobInputs []JobInput `json:"job_inputs,omitempty"`

	// Setup prepares the work directory, once on each worker. Default: nil, so the directory
	// contains only the task's inputs.
	Setup *Setup `json:"-"`
	// Image is the container image in which the task and its setup run. Default: nil, so they use
	// the worker's own software.
	Image *Image `json:"-"`
	// Mounts are directories of the worker to make visible inside Image.
	Mounts []Mount `json:"mounts,omitempty"`
	// SecretEnv holds further environment variables, such as tokens, for the task and its setup.
	// Changing their values doesn't cause a new setup. Workers mask the values in errors, in
	// standard error and in the setup's output. They are stored on disk unencrypted.
	SecretEnv map[string]string `json:"secret_env,omitempty"`

	// Terminal runs the program on a pseudo terminal, whose output becomes the task's standard
	// output. StdinStream is then required, and carries the keystrokes and window sizes; see
	// docs/reference/debugging.md. Options.Attempts must be 1, and Options.Retry 0.
	Terminal *Terminal `json:"terminal,omitempty"`

	// Checkpoint lists files that are saved so that a later attempt can resume from them. Default:
	// nil, so each attempt starts from the beginning.
	Checkpoint *Checkpoint `json:"-"`
	// Always applies the task's changes to its Project whatever the exit status. A task that is
	// stopped or killed still changes nothing. Default: false, so changes are applied only after a
	// success.
	Always bool `json:"always,omitempty"`

	// OwnHome gives the task and its setup a HOME that is separate from the work directory. In an
	// Image, that is the home directory of the image's user.
	OwnHome bool `json:"own_home,omitempty"`
	// Discard lists patterns for paths in the Project whose changes are not returned. A pattern
	// without a slash matches a name at any depth. Other patterns start at the top of the project,
	// and ** matches any number of directories. Matching a directory discards everything below it.
	Discard []string `json:"discard,omitempty"`
	// HostHome sets HOME to the real home directory of the user who runs the task, as ssh would.
	// The worker never cleans or links anything there. A Setup keeps its private home. HostHome
	// can't be combined with Image or OwnHome.
	HostHome bool `json:"host_home,omitempty"`
	// Entrypoint runs the task through the ENTRYPOINT of its Image, in the image's WORKDIR unless
	// the task has a Project. A Command task may then omit both Argv and Shell to run the image's
	// CMD. Entrypoint implies OwnHome, and works only for the kinds Command and File.
	Entrypoint bool `json:"entrypoint,omitempty"`
	// UsesSlot makes the worker replace SlotMark in the task with the number of the slot that it
	// runs in. That applies to the command, Dir and Env, and to Args that are exactly SlotMark.
	UsesSlot bool `json:"uses_slot,omitempty"`
	// PackOutputs returns the output files packed into a tree, which is a single output with the
	// mode TreeMode. Large files are still separate outputs. A tree can hold any number of files,
	// and preserves their metadata.
	PackOutputs bool `json:"pack_outputs,omitempty"`
	// NoSubmodules skips the submodules of a git repository. (It is declared apart from the other
	// git fields to keep Task small, because tasks are copied.)
	NoSubmodules bool `json:"no_submodules,omitempty"`
	// InputText is a label that tells a job's tasks apart, as one line of at most MaxLineBytes.
	// `scagent map` sets it to the task's input.
	InputText string `json:"input_text,omitempty"`

	// Added is what scagent adds to a task. Programs leave it empty.
	Added
}

// AllOutputs returns the patterns of all files to return: Outputs, and then OutputsAlways.
func (t *Task) AllOutputs() []string {
	return append(slices.Clip(t.Outputs), t.OutputsAlways...)
}

// HasOwnHome reports whether t sets OwnHome, or Entrypoint, which implies it.
func (t *Task) HasOwnHome() bool { return t.OwnHome || t.Entrypoint }

// Content is data that belongs to a task, such as a file or its standard input. Small data is given
// in Inline. Larger data is first stored as a blob, for example with agent.Agent.PutBlob, and then
// given by Blob and Size.
type Content struct {
	Inline []byte // the data, at most MaxInlineBytes; empty if Blob is set
	// Blob is the SHA-256 of the stored data, in hexadecimal. An output that the master hasn't
	// fetched yet has a random name instead, under which the worker stores it.
	Blob string
	Size int64 // the size of the blob, in bytes
	// Holder is set only by scagent. It is the ID of the worker that keeps the blob, if this input
	// is a temporary file of an earlier job (see Outcome.Temp). It is empty if the master has the
	// blob.
	Holder string `json:",omitempty"`
}

// Input is a file that is put into the work directory before a task runs.
type Input struct {
	Name string // a slash-separated relative path inside the work directory
	// Mode holds the permission bits, where 0 means 0644. With fs.ModeDir, the input is a
	// directory, which may be empty. With fs.ModeSymlink, it is a symbolic link, and Content is the
	// link's target.
	Mode    uint32
	ModTime time.Time // default: the time when the worker writes the file
	Content
}

// TreeMode is the OutputFile.Mode of an output that is a tree of packed files; see
// Task.PackOutputs.
const TreeMode = uint32(fs.ModeIrregular)

// FileModes is the mask of the bits that are allowed in the mode of an input or output file.
const FileModes = uint32(fs.ModePerm | fs.ModeDir | fs.ModeSymlink)

// Len returns the size of the data in bytes, or 0 if c is nil.
func (c *Content) Len() int64 {
	switch {
	case c == nil:
		return 0
	case c.Blob != "":
		return c.Size
	}
	return int64(len(c.Inline))
}

// SlotMark is the placeholder that a worker replaces with the number of the task's slot, if
// Task.UsesSlot is set.
const SlotMark = "{%}"
