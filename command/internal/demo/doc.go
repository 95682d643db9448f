// Package demo implements `scagent demo`.
//
// It starts a small cluster inside this process (cluster.go), runs a command line for each kind of task (steps.go),
// and compares the output with the expected one. The table of commands imports this package, so it passes in the
// function that runs a command line.
package demo
