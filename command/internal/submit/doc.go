// Package submit has the command submit.
//
// flags.go adds its flags to those of jobflags. request.go makes the request, with taskfile.go for -task, and submit.go sends it.
// follow.go handles the events of the run.
//
// With -tty, the agent of this host holds the first MiB of keys in memory, and any more in a temporary file, until the task ends.
package submit
