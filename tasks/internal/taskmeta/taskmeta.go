// Package taskmeta defines the notes that scagent adds to a task, in tasks.Added.Notes.
//
// In a spec and in JSON, notes are stored with the task's metadata. Their keys begin with Prefix.
// So a new note needs only a key here, and an agent that doesn't know it passes it on.
package taskmeta

// Key names a note.
type Key string

// Prefix begins each Key.
const Prefix = "scagent-"

// These notes describe a command and its inputs.
const (
	ShellValues    Key = "scagent-shell-values"     // the byte ranges of the quoted values in Task.Shell, such as "5-10 14-20+1+1" (see SetShell)
	LiteralMarks   Key = "scagent-literal-marks"    // the {%} that are part of an input; see package slotmark
	Sent           Key = "scagent-sent"             // when and where the inputs were read, as a tasks.Sent in JSON
	GitRefs        Key = "scagent-git-refs"         // a digest of the refs in the task's repository
	UnsentStdin    Key = "scagent-unsent-stdin"     // see programs.MarkUnsentInput
	OfferedStdin   Key = "scagent-offered-stdin"    // see programs.OfferInput
	SingleUseStdin Key = "scagent-single-use-stdin" // no other task has the same standard input, so it isn't cached
)

// These belong to package programs. They do not change what a task computes.
const (
	Programs     Key = "scagent-programs" // the command's programs that the submitter has, separated by spaces
	ReportBuilds Key = "scagent-report-builds"
	NeedsUnix    Key = "scagent-needs-unix"
	BashSyntax   Key = "scagent-bash-syntax" // overrides the worker's own detection; see programs.KeepShell
)

// These belong to package project.
const (
	RequiresPath  Key = "scagent-project-path"
	PathStoredIn  Key = "scagent-project-path-in"
	BuiltOnWorker Key = "scagent-project-built-on-worker"
	MaxBytes      Key = "scagent-project-max"
	KeepsChanges  Key = "scagent-keep-changes"
)

// These belong to package outside. All but the last are lists in JSON.
const (
	OutsideArguments    Key = "scagent-outside-arguments"
	OutsideDependencies Key = "scagent-outside-dependencies"
	Activated           Key = "scagent-activated"
	WorkTree            Key = "scagent-work-tree"
	OutsideIsWorkers    Key = "scagent-outside-is-workers"
)

// Inherited belongs to package inherited. Its value is as private as Task.SecretEnv.
const Inherited Key = "scagent-inherited"

// These belong to package opaque.
const (
	Function    Key = "scagent-function" // the name that task lists display for a call
	ResultMode  Key = "scagent-result-file"
	HeldInputs  Key = "scagent-held-inputs"
	CallOptions Key = "scagent-call-options"
	Group       Key = "scagent-group"
	SingleUse   Key = "scagent-single-use"
	Siblings    Key = "scagent-siblings"
)

// These belong to package reuse.
const (
	ReuseKey   Key = "scagent-reuse-key"  // identifies equal tasks; set by the master
	Occurrence Key = "scagent-occurrence" // the number of equal tasks before this one in its list
	ArrayIndex Key = "scagent-array-index"
	NotReused  Key = "scagent-not-reused"  // why the submitter expects the task to run rather than be reused
	ResultHere Key = "scagent-result-here" // a digest of an earlier result's files, which the submitter still has
)

// RemovedSecret replaces the value of a secret variable that an agent no longer stores. No worker
// runs a task that contains it.
const RemovedSecret = "\x00"

// Program is the note that identifies the Go program that has enqueued a job.
const Program Key = "scagent-program"
