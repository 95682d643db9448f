// Package function runs tasks of kind function: Go functions that the program around the agent has registered by
// name. It is no part of the stable API.
//
// A function runs in the agent's own process. A panic in it becomes the error of
// that attempt. Faults that the Go runtime cannot recover from (concurrent map
// writes, a full stack, no memory) end the agent. The context of a function ends
// when the attempt has to stop, but the function cannot be forced to return, and its
// slot is busy until it does. Panics, and functions that run far beyond their timeout, are also
// logged on the worker (faultlog.go).
package function
