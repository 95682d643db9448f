// Package command is the command line of scagent: it parses arguments, calls an agent and prints the answer. It is no
// part of the stable API.
//
// Main looks up the subcommand in the table of commands.go and runs its action, a cmdutil.Action.
// subcommand.Run prints the error of the action and chooses the exit status.
//
// # Packages
//
// The commands are in packages below internal, with a file for each command:
//
//	agentcmd   agent, config; the agent that a command starts for itself
//	submit     submit
//	mapcmd     map, built on submit
//	retry      retry, built on submit, mapcmd and jobs
//	jobs       tasks, status, logs, attach, wait, fetch, cancel, change
//	admin      members, join, invite, keep, secret, event, doctor, ui and the other commands for a pool
//	install    install
//	top        the screen of top
//	demo       demo
//
// They share these packages, of which none imports a command:
//
//	transfer   uploads inputs and writes the files that tasks return
//	follow     reads and prints the events of a run
//	outcome    exit statuses and messages for tasks that have ended
//	cmdutil    Env, Action, the common options, signals
//	cmdflag    flags and the types of their values
//	render, printable, shellwords, lists
//	           helpers for text and slices
//	cmdtest    helpers for tests
//
// This package has the commands that need the whole table: help, completion and man. It has
// version too. Its tests run whole command lines.
//
// # Help
//
// -h, the manual page (man.go) and the completion (completion.go) are made from the manual and the
// flags of a command (help.go). The texts of manuals are in help, those of "scagent help TOPIC" in
// topics, and the templates of the manual page in man.
//
// # Streams and exit statuses
//
// Only results go to standard output; messages, progress and errors go to standard error. A command
// ends with 0, with 1 if it failed, or with 2 if it was called wrongly. cmdutil has the other
// statuses, most of them for submit, map and wait. printable.Text escapes text from other nodes, so
// that it cannot control the terminal. Only the output of tasks is printed unchanged.
package command
