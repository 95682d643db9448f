// Package transfer sends files from this host to the agent, for the command line and for the Go API. It is not part of
// the stable API.
//
// A Packer puts small inputs into a task and uploads the others. Package delivery brings the results back.
//
// Files are named TOPIC_SUBJECT.go, and tests likewise.
//
//	input  finding and reading the local files
//	pack   the Packer: single files, trees and the parts of a project
//	sent   the record of sent files, which a retry compares
//	stdin  standard input
package transfer
