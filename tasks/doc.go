// Package tasks defines the types that describe tasks, submissions and results.
//
// A [Task] is a unit of work: a command, a file, a git repository, a registered Go
// function, or a JavaScript, Python or Node.js function. A [Submission] combines a Task
// with a [Target], which selects the workers, and [Options], which control delivery. Each
// Submission creates one job, which the API calls a run. A run consists of either a
// single task on any worker, or one task on each selected worker.
//
// Each execution of a task is an attempt, and a task may need more than one. An attempt
// occupies one or more slots on a worker (none with [NoSlot]) until its runner, the code
// that executes that kind of task, returns an [Outcome]. The Outcome of the final attempt
// becomes the task's [Result].
//
// The packages below this one transport and run tasks:
//
//	tasks/query     the expressions that select workers
//	tasks/policy    the limits that a worker sets
//	tasks/wire      frames and links between nodes
//	tasks/schedule  the choice of a worker, without I/O
//	tasks/master    submissions, attempts, retries, results
//	tasks/worker    slots, attempts, output
//	tasks/runner    one package for each kind of task
//	tasks/exec      what runners share: processes, work directories, accounts
//	tasks/store     journals, large contents, trees of files, streams
//	tasks/syntax    what users type: times, replacement strings, text files
//	tasks/observe   histories and histograms
//	tasks/original  the task objects of strongloop/supercluster
//
// None of them knows about members or gossip. To them a node is an id and a
// function that dials it.
//
// # Go functions
//
// NewFunc names a Go function that other nodes can call. Pack encodes its
// arguments and its result in msgpack. value_plan.go decides how values of a type are
// encoded. value.go encodes and decodes them, with value_extension.go for types that encode
// themselves and value_structmaps.go for maps of structs. value_unencodable.go finds the field that
// cannot be encoded.
//
// # Delivery
//
// Delivery is at least once. If a worker is lost, its tasks restart on other workers, so
// a task may run twice. [Options.Attempts] limits how often a task is started when its
// workers are lost, to 3 by default.
//
// For at-most-once delivery, set Attempts to 1. If the worker is then lost after the task
// may have started, the task ends in [StateLost] instead of restarting. A task that ran
// and failed is still repeated if [Options.Retry] is above 0.
//
// To find out what a [RunError] means, use errors.Is with [ErrNeverStarted], [ErrFailed]
// or [ErrOutcomeUnknown].
//
// # Trust
//
// Any host that can connect to a worker can run code on it, unless that host has only a
// worker token or the worker's policy rejects the task (see tasks/policy).
package tasks
