// Package delivery downloads the result files of tasks and writes them on this host, for all
// commands and for the Go API.
//
// The package gives two guarantees. A file that the user wrote is replaced without a backup only if
// the task was sent that version of it, or returns the same contents. And a file isn't recorded as
// delivered until it has been synced to disk.
//
// A Receiver takes these steps for each task:
//
//  1. It works out the local path of each result (place.go).
//  2. It stages the files: it downloads each one into a temporary directory on the same disk as its
//     destination (stage.go).
//  3. It asks package decide what to do with each file, and does it. -out files are moved into
//     place one by one (commit.go). The changes to a project are applied by package inplace, which
//     can finish them after a crash (project.go).
//  4. It passes the delivery to package ledger, which syncs the files and then records them.
//  5. It sends the agent a receipt, which allows the agent to delete its copies (receipt.go).
//
// All callers use the same Receiver, and say what they need it for with a decide.Purpose.
// command/internal/scenarios/testdata/deliveries.txt records the outcome for each caller, kind of
// result and state of the local file.
package delivery
