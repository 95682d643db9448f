// Package submit has the command submit.
//
// flags.go adds its flags to those of jobflags. request.go makes the request, with taskfile.go for -task, and submit.go sends it.
// follow.go handles the events of the run.
package submit
