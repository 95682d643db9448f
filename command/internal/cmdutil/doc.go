// Package cmdutil is the framework in which every command runs.
//
// An Action defines a command's flags, which fill in a struct of options. Its function receives the
// options and the operands, and returns an exit status or an error. Common contains the options
// shared by all commands that call an agent. An Env provides the command's streams, environment
// variables and terminal, and connects it to this host's agent. An Interrupter turns Ctrl-C and
// other signals into requests to cancel a job.
package cmdutil
