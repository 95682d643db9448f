// Package tasks defines the work that a pool runs: Go functions, commands and their options,
// results and errors. It is used together with package agent, which runs that work.
//
// # Calling Go functions
//
// Most programs need only [NewFunc] and the methods of [Func]. With a started *agent.Agent a:
//
//	var count = tasks.NewFunc("count", func(ctx context.Context, text string) (int, error) {
//		return len(strings.Fields(text)), nil
//	})
//
//	n, err := count.Call(ctx, a, tasks.Any(), text) // ends with its caller
//
//	job, err := count.Enqueue(ctx, a, text, tasks.JobOptions{}) // is stored on disk
//	n, err = job.Wait(ctx)
//
// These are the other names that such programs use:
//
//   - [Any], [On], [Where] and [All] return a [Target], which selects workers.
//   - [CallOptions] and [JobOptions] set timeouts, retries, unique keys and a shared [Limit].
//   - [Job] is an enqueued call. Its [ID] finds it again later, and [ParseID] reads an ID from
//     text.
//   - A function can wrap its error with [NoRetry], [RetryAfter] or [Coded], and get its logger
//     from [FromContext].
//   - [WithMetadata], [Metadata] and [Middleware] carry values such as a trace context from the
//     caller to the function.
//
// # Running commands
//
// A [Task] is any unit of work: a command, a script, a command in a git repository, a registered Go
// function, or a JavaScript, Python or Node.js function. A [Submission] combines a Task with a
// Target and with [Options], which should start from [DefaultOptions]. Pass it to
// agent.Agent.Submit, or use agent.Jobs to upload files too.
//
// Each Submission creates one job, which the API calls a run. That job consists of either a single
// task on any worker, or one task on each selected worker. Each task ends with a [Result].
//
// # Errors
//
// When a call fails, errors.Is tells you whether the function ran. The error matches
// [ErrNeverStarted], [ErrFailed] or [ErrOutcomeUnknown]. For the details, use errors.As with a
// [*RunError], or with a [*CodedError] if the function returned an error from Coded. A few errors
// match none of the three, for example if the agent isn't running or the result can't be decoded.
//
// # Delivery
//
// Delivery is at least once. If a worker is lost, its tasks restart on other workers, so a task may
// run twice. Each execution is called an attempt. [Options.Attempts] limits how often a task is
// started when its workers are lost, to 3 by default.
//
// For at-most-once delivery, set [CallOptions.AtMostOnce], or set Options.Attempts to 1. If the
// worker is then lost after the task may have started, the task ends in [StateLost] instead of
// restarting. With Attempts 1, a task that ran and failed is still repeated if [Options.Retry] is
// above 0.
//
// # Trust
//
// Any host that can connect to a worker can run code on it, unless that host has only a worker
// token or the worker's policy rejects the task (see tasks/policy).
//
// # The rest of the package
//
// Most other names are the fields of a Task, its Options and its Result. They use these terms:
//
//   - The master is the agent that stores a job and assigns its tasks. It is
//     usually the one that submitted the job.
//   - A runner is the code on a worker that executes one kind of task. It
//     returns an Outcome. The final attempt's Outcome becomes the task's Result.
//   - A blob is a file in an agent's store, named by its hash. A tree is a blob that packs many
//     files, like an archive.
//
// The packages below this one transport and run tasks. The main ones are:
//
//	tasks/query     the expressions that select workers
//	tasks/policy    the limits that a worker sets
//	tasks/wire      frames and links between nodes
//	tasks/schedule  the choice of a worker, without I/O
//	tasks/master    submissions, attempts, retries, results
//	tasks/worker    slots, attempts, output
//	tasks/execution what a worker and a runner tell each other
//	tasks/runner    one package for each kind of task
//	tasks/exec      what runners share: processes, work directories, accounts
//	tasks/store     journals, large contents, trees of files, streams
//	tasks/syntax    what users type: times, replacement strings, text files
//	tasks/observe   histories and histograms
//	tasks/original  the task objects of strongloop/supercluster
//
// None of them knows about members or gossip. To them, a node is an ID and a function that dials
// it.
package tasks
