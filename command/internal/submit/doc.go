// Package submit implements "scagent submit", which runs a task on one or more workers.
//
// flags.go defines its flags, in addition to those of package jobflags. request.go builds the
// request, using taskfile.go for -task, and submit.go sends it. follow.go handles the job's events.
//
// With -tty, this host's agent stores the user's keystrokes until the task ends: the first MiB in
// memory, and the rest in a temporary file.
package submit
