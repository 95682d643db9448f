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
//	mapcmd     map
//	retry      retry
//	calls      the child process of the packages for Python and Node.js
//	jobs       tasks, status, logs, attach, wait, fetch, cancel, change, forget, exec, forward
//	admin      members, join, invite, keep, secret, event, doctor, ui and the other commands for a pool
//	install    install
//	top        the screen of top
//	demo       demo
//
// submit, mapcmd, retry and calls do not import each other. The commands share these packages:
//
//	jobflags   the flags of the commands that start jobs
//	sender     their connection to the agent
//	hints      advice about common mistakes
//	outside    the paths of a job that leave the current directory
//	follow     reads and prints the events of a job
//	outcome    exit statuses and messages for tasks that have ended
//	console    the local terminal of -tty and exec
//	cmdutil    Env, Action, the common options, signals
//	cmdflag    flags and the types of their values
//	flagfile   the files of -config and -options
//	render, shellwords, lists
//	           helpers for text and slices
//	cmdtest    helpers for tests
//
// Files travel by the packages below agent/files, which the Go API uses too.
//
// This package has the commands that need the whole table: help, completion and man. It has
// version too.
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
//
// # Tests
//
// The tests here cover help, hints and completion, and one starts real agents. Tests of whole command lines are in
// command/internal/scenarios, behind the build tag integration.
package command
