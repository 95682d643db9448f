// Package cmdutil is the frame in which every command runs.
//
// An Action has the flags of a command, which set a struct of options, and a function that gets the
// options and the operands and returns an exit status or an error. Common has the options of all
// commands that call an agent. An Env has the streams, the environment variables and the terminal of
// the command, and connects it to the agent of this host. An Interrupter turns ^C and other signals
// into requests to cancel a run.
package cmdutil
