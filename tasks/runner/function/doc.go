// Package function runs tasks of kind function: Go functions that a program which embeds the agent
// has registered by name.
//
// A function runs in the agent's own process. A panic in it becomes the error of that attempt, but
// faults that the Go runtime cannot recover from (concurrent map writes, a stack overflow, no
// memory) end the agent. A function's context ends when the attempt has to stop. The function
// cannot be forced to return, and its slot stays busy until it does. Panics, and functions that run
// far beyond their timeout, are also logged on the worker (faultlog.go).
package function
