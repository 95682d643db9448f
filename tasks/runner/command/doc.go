// Package command runs tasks of kind command: a program with its arguments, or a line for the shell. It is no part of
// the stable API.
//
// Each attempt has a new work directory and a clean environment (package workdir), and its own
// process tree (package process). When Run returns, the processes have ended, the outputs are
// collected, and the directory is removed.
//
// programs.go and builds.go are the worker's side of package programs.
package command
