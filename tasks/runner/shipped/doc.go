// Package shipped runs Go functions in a binary that the caller has uploaded together with its call
// (see tasks.CallOptions.Ship).
//
// The worker copies the binary from its cache to a file that only the agent can change, and starts
// one process for each busy slot. The process gets a single argument, only the variables from
// -task-env, and the same user and limits as other tasks. It calls Serve early in main, and then
// handles one call at a time (see package children). The file is removed a minute after the last
// call.
//
// The input of a call is an encoded request. The binary may be built with a different version of
// scagent than the worker, so fields may be added to a request but never changed or removed. The
// standard output of a call carries the function's log records. Anything that the process prints
// goes to the agent's log.
package shipped
