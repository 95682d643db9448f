// Package transfer sends files from this host to the agent, for the command line and for the Go API. It is not part of
// the stable API.
//
// A Packer puts small inputs into a task and uploads the others. Package delivery brings the results back.
package transfer
