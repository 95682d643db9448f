// Package jobtable tests that a job behaves alike through each interface, wherever it is kept.
//
// The rows of the table are the operations (operations_test.go) and the options (options_test.go). Its columns are the
// command line, HTTP and Go, each for a job of this agent, of another agent and of the keepers. A new option is one
// further row.
package jobtable
