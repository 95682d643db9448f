// Package calls implements "scagent calls", the child process that the Python and Node.js packages
// start to run functions on the pool. It reads calls as lines of JSON from standard input, submits
// them as the tasks of one batch, and writes their results as lines of JSON to standard output. The
// protocol is described in docs/internals/calls.md.
//
// In this package, "the caller" is the Python or Node.js process, and the ledger is the record of
// its requests and unanswered calls.
//
// Each step that can block has its own goroutine, so none of them delays a cancellation:
//
//	readRequests  standard input ─▶ ledger; blocks only on its input
//	feed          ledger ─▶ uploads and tasks
//	receive       events of the batch ─▶ ledger ─▶ output
//	stopCancelled ledger ─▶ cancel requests to the agent
//	watchSlots    dry runs ─▶ ledger and output
//	files.renew   keeps the uploads from expiring
//	output.run    output ─▶ standard output
//
// Only the ledger answers calls, and it forgets a call as it answers it, so no call is answered
// twice.
package calls
