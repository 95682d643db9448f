// Package command is the command line of scagent: it parses arguments, calls an agent and prints
// the answer.
//
// Main looks up the subcommand in the table of commands.go and runs its action. An action has
// the flags of a command, which set a struct of options, and a function that gets the options and the
// operands and returns an exit status or an error. subcommand.Run prints the error. Package agent/client
// calls the agent of this host, and a format function turns the answer into text. An Env has the streams,
// the environment variables and the terminal of the command.
//
// simple.go has the commands that only call the agent.
//
// # Flags and help
//
// A flagSet (flags.go) wraps package flag: it also allows flags after operands, and groups them for
// the help. The types of their values check what the user gives. -h, the manual page (man.go) and the
// completion (completion.go) are made from the manual and the flags of a command (help.go). The texts of manuals are in help, those of "scagent help TOPIC" in topics, and the
// templates of the manual page in man.
//
// # Streams and exit statuses
//
// Only results go to standard output; messages, progress and errors go to standard error. A command
// ends with 0, with 1 if it failed, or with 2 if it was called wrongly. exit.go has the other statuses, most
// of them for submit, map and wait. clean escapes text from other nodes, so that it cannot control the
// terminal. Only the output of tasks is printed unchanged.
//
// # Agent
//
// agentflags.go defines the options of an agent. config.go merges flags, environment and files, and
// checks and shows the result. agent.go runs the agent: an agentProcess handles signals, reloads, the service
// manager (notify.go) and the shutdown. logger.go formats the log.
//
// # Submit
//
// submitflags.go has the flags of submit. taskspec.go and content.go make the task with its files,
// and the sender of submit.go, which map uses too, sends it. runstream.go reads the events of a run, and follow.go handles them for submit. A
// printer formats the output (printer.go). outputs.go writes the files that come back, and interrupt.go
// handles ^C.
//
// # Map
//
// map uses the code of submit. mapflags.go adds its flags; sources.go and inputtable.go read inputs, and
// maptemplate.go makes a task from each. mapfeed.go sends the tasks, and maprun.go handles their events. joblog.go and resume.go implement -joblog and -resume.
//
// # Without an agent
//
// If no agent runs on this host, submit, map, members and bench start one in their own process, see
// local.go.
//
// # Install
//
// install.go finds out what to install, and installhost.go runs commands on the hosts over ssh.
// installlook.sh examines a host. A plan makes the script that installs, from installsteps.sh.
package command
