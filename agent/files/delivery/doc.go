// Package delivery writes the results of tasks on this host, for all commands and for the Go API. It is not part of the
// stable API.
//
// A result never destroys bytes that exist nowhere else, and nothing counts as delivered before it is on the disk.
//
// A Receiver takes these steps for each task:
//
//  1. It finds the path of each result (place.go).
//  2. It reads all files into temporary directories, each on the disk of its destination (stage.go).
//  3. It asks package decide what happens to each file, and does that. The files of -out arrive one by one (commit.go).
//     The changes of a project go to package inplace, which can finish them after a crash (project.go).
//  4. It hands the delivery to package ledger, which syncs the files and then records them.
//  5. It sends the agent a receipt (receipt.go).
package delivery
