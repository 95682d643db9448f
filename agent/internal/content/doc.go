// Package content transfers files between the nodes that submit tasks and the nodes that run them.
//
// Data that is too large to embed in a task is stored as a blob, a file named by its hash (see
// package blob). A node that needs a blob fetches it over HTTP from the node that has it: a worker
// fetches a task's inputs, and a master fetches its output files. The master's node computes the
// hash when it receives the file from the client or the worker. Live standard input is transferred
// in the same way (see package stream).
//
// # Sharing downloads
//
// Workers that download the same input form a chain, in which each gets the data from the worker
// that started before it (chain.go). Each worker reports to the master's node once a second, so
// that node knows their order and progress. The response to the first report lists the worker's
// sources. A worker passes data on as it receives it, and bypasses a source that is slow.
//
// The first worker that needs an input of 128 KiB to 4 MiB sends no reports. Its request for the
// data makes it a source, and the master's node refers the next workers to it. Workers don't share
// smaller inputs.
//
// Workers that still have the input from an earlier task are sources too (holders.go). They are
// tried after the chain and before the master's node.
//
// # Temporary files
//
// A tasks.Content with a Holder stays on the worker that produced it, and other workers fetch it
// from there (temp.go). While a master needs such a file, it pins it on the holder so that it isn't
// evicted (pins.go).
//
// The HTTP protocol is described at [Store.ServeHTTP], in content.go.
package content
