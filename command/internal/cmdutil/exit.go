package cmdutil

// Exit statuses of every command.
const (
	ExitOK     = 0
	ExitFailed = 1
	ExitUsage  = 2
)

// Exit statuses of the commands that pass on the status of their tasks, such as submit and map,
// besides the task's own and 128+n for signal n. Other commands use ExitCancelled and ExitPipe too.
const (
	ExitSeveralMax    = 100 // with several tasks, the status counts failures up to this
	ExitSeveralMore   = 101 // more than ExitSeveralMax tasks failed
	ExitTimeout       = 124
	ExitOwn           = 125 // an error of scagent itself
	ExitNotExecutable = 126
	ExitNotFound      = 127
	ExitCancelled     = 130
	ExitPipe          = 141 // standard output is closed, as a shell reports SIGPIPE
)
