// Package cmdrun runs tasks of kind command: a program with its arguments, or a shell command.
//
// Each attempt gets a clean work directory and environment (package workdir), and its own process
// tree (package process). When Run returns, the processes have ended and the outputs have been
// collected. The directory is removed, unless it is kept for reuse or for Task.KeepFailed.
//
// A submitter can ask whether the worker has the programs that a command needs, and which builds
// they are (package programs). programs.go and builds.go answer these requests.
package cmdrun
