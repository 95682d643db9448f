// Package taskmeta has keys of tasks.Task.Metadata that several packages read, and that are not part of the API.
package taskmeta

// Function is the name under which lists show a call.
const Function = "scagent-function"

// Sent has the sources of the inputs, and GitRefs a digest of the refs of the repository.
const (
	Sent    = "scagent-sent"
	GitRefs = "scagent-git-refs"
)

// These belong to tasks.Options.Reuse.
const (
	ReuseKey   = "scagent-reuse-key"  // the master sets it
	Occurrence = "scagent-occurrence" // the number of equal tasks before this one in its list
	ArrayIndex = "scagent-array-index"
	NotReused  = "scagent-not-reused"  // why the submitter expects a run
	ResultHere = "scagent-result-here" // a digest of the files of an earlier result, which the submitter has
)

// These belong to package programs. They do not change what a task computes.
const (
	Programs     = "scagent-programs" // those of the shell line that the submitter has, separated by spaces
	ReportBuilds = "scagent-report-builds"
	NeedsUnix    = "scagent-needs-unix"
)

// BashSyntax overrides what a worker would find in the shell line, see programs.KeepShell.
const BashSyntax = "scagent-bash-syntax"

// RemovedSecret stands for the value of a secret variable that an agent no longer stores. No release runs a task with it.
const RemovedSecret = "\x00"
