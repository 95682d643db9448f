// Package transfer moves files between this host and the agent, for the command line and for the Go API.
//
// A Packer puts small inputs into a task and uploads the others. A ResultWriter writes the files that
// a task returns. edits.go keeps a local file that was
// edited while its task ran. A Resumer continues a download after the connection broke.
//
// A Fetch writes all results and checkpoints that a job has so far.
package transfer
