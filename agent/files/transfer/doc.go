// Package transfer sends files from this host to the agent, for the command line and for the Go
// API.
//
// A Packer embeds small inputs in a task and uploads the others. Directories are packed into a
// tree, one for each task, which package dirsend reads. Package delivery downloads the results.
//
// Files are named TOPIC_SUBJECT.go, and tests likewise.
//
//	input  finding and reading the local files
//	pack   the Packer: single files, directories and projects
//	sent   the record of sent files, which a retry compares
//	stdin  standard input
package transfer
