// Package tasks defines tasks, their submission and their results.
//
// A Task is a unit of work: a command, a file, a git repository, a registered
// Go function or a JavaScript function. A Submission adds a Target, which
// selects workers, and Options, which control the delivery. Each submission starts a
// run: one task for any worker, or one task for each selected worker.
//
// Each task is tried one or more times. A try is an Attempt. An attempt holds one or
// more slots of one worker from its start until its runner has returned. The runner
// returns an Outcome. The outcome of the last attempt becomes the Result of the
// task.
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
// Delivery is at least once: if a worker is lost, its tasks start again on other
// workers, up to Options.Attempts times. With Attempts 1 a task never starts
// twice. If the worker is lost after the task may have started, the task ends as
// StateLost. The errors that RunError wraps distinguish tasks that never started, tasks
// that failed, and tasks whose outcome is unknown.
//
// # Trust
//
// A worker runs every task that it receives: each host that can connect to it can
// run code there.
package tasks
