// Package command implements scagent's command line: it parses arguments, calls an agent and prints
// the answer.
//
// Main looks up the subcommand in the table in commands.go and runs its action, a cmdutil.Action.
// subcommand.Run then prints the action's error, if any, and chooses the exit status.
//
// # Packages
//
// The commands are implemented in packages below internal, with a file for each command:
//
//	agentcmd   agent, config; the temporary agent that a command starts for itself
//	submit     submit
//	mapcmd     map
//	retry      retry
//	calls      the child process that the Python and Node.js packages start
//	jobs       tasks, status, logs, attach, wait, fetch, cancel, change, forget, exec, forward
//	admin      members, join, invite, keep, secret, event, doctor, ui and the other pool commands
//	install    install, uninstall
//	top        the screen that top draws
//	demo       demo
//
// submit, mapcmd, retry and calls do not import each other. The commands share these packages:
//
//	jobflags   the flags of the commands that start jobs
//	sender     the connection from those commands to the agent
//	hints      advice about common mistakes
//	hostlist   the values of -on and -except
//	outside    finds the paths in a job that lead out of the current directory
//	follow     reads and prints the events of a job
//	outcome    exit statuses and messages for tasks that have ended
//	console    the local terminal for -tty and exec
//	message    prints errors, warnings, notes and hints
//	once       remembers which notes the user has already seen
//	cmdutil    Env, Action, the common options, signals
//	cmdflag    flags and the types of their values
//	flagfile   parses the files given to -config and -options
//	render, shellwords, lists
//	           helpers for text and slices
//	cmdtest    helpers for tests
//
// Files are uploaded and downloaded by the packages below agent/files, which the Go API uses too.
//
// This package itself implements version, and the commands that need the whole table: help,
// completion and man.
//
// # Help
//
// The output of -h, the man page (man.go) and shell completion (completion.go) are all generated
// from each command's help text and flags (help.go). The help texts are in the directory help, the
// texts for "scagent help TOPIC" are in topics, and the man page templates are in man.
//
// # Streams and exit statuses
//
// Only results go to standard output. Messages, progress and errors go to standard error. Most
// commands exit with 0 on success, 1 on failure, and 2 on a usage error. submit, map, attach, wait
// and exec pass on the status of their tasks, and use 125 for their own failures and usage errors.
// cmdutil defines the statuses. Text from other nodes is escaped with printable.Text, so that it
// cannot control the terminal. Only the output of tasks is printed unchanged.
//
// # Tests
//
// The tests in this package cover help, hints and completion, and one of them starts real agents.
// Tests of whole command lines are in command/internal/scenarios, behind the build tag integration.
package command
