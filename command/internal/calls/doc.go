// Package calls implements "scagent calls", the child process of the packages for Python and Node.js. It turns lines of
// JSON into the tasks of one batch, and their results into lines of JSON. docs/internals/calls.md has the protocol.
//
// Each step that can block has its own goroutine, so none of them delays a cancellation:
//
//	readRequests  standard input ─▶ ledger; it waits for nothing else
//	feed          ledger ─▶ uploads and tasks
//	receive       events of the batch ─▶ ledger ─▶ output
//	stopCancelled ledger ─▶ requests to cancel
//	watchSlots    dry runs ─▶ ledger and output
//	files.renew   keeps the uploads
//	output.run    output ─▶ standard output
//
// Only the ledger answers calls, and it forgets a call with its answer. So no call gets two.
package calls
