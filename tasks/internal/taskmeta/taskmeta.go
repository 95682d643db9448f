// Package taskmeta defines the internal keys of tasks.Task.Metadata that several packages read.
package taskmeta

// Function is the key for the function name that task lists display for a call.
const Function = "scagent-function"

// Sent is the key that records where the task's inputs came from. GitRefs is the key for a digest
// of the refs in the task's repository.
const (
	Sent    = "scagent-sent"
	GitRefs = "scagent-git-refs"
)

// These keys support the reuse of results, which tasks.Options.Reuse turns on.
const (
	ReuseKey   = "scagent-reuse-key"  // identifies equal tasks; set by the master
	Occurrence = "scagent-occurrence" // the number of equal tasks before this one in its list
	ArrayIndex = "scagent-array-index"
	NotReused  = "scagent-not-reused"  // why the submitter expects the task to run rather than be reused
	ResultHere = "scagent-result-here" // a digest of an earlier result's files, which the submitter still has
)

// These belong to package programs. They do not change what a task computes.
const (
	Programs     = "scagent-programs" // the command's programs that the submitter has, separated by spaces
	ReportBuilds = "scagent-report-builds"
	NeedsUnix    = "scagent-needs-unix"
)

// BashSyntax is the key for the bash constructs in a task's shell command. It overrides the
// worker's own detection. See programs.KeepShell.
const BashSyntax = "scagent-bash-syntax"

// RemovedSecret replaces the value of a secret variable that an agent no longer stores. No release
// of scagent runs a task that contains it.
const RemovedSecret = "\x00"
