package workdir

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// statusKilled is the exit status of a shell whose child process got SIGKILL.
const statusKilled = 128 + 9

// ending has what is known about the end of a program, to decide whether its checkpoint is whole.
type ending struct {
	killed bool // a process that may have been writing was killed

	asked   bool     // the program got SIGINT or SIGTERM from this agent
	wasOpen bool     // a file was open for writing at such a signal
	atAsk   snapshot // the files at the last such signal
}

// note records the files just before a signal. err is the error of their scan.
func (e *ending) note(why process.SignalCause, files snapshot, err error) {
	mayBeWritten := err != nil || files.openFile() != ""

	if why == process.Clearing {
		e.killed = e.killed || mayBeWritten
		return
	}

	e.asked = true
	e.wasOpen = e.wasOpen || mayBeWritten
	e.atAsk = files
}

// mayHaveTorn reports whether the program may have been killed in the middle of writing. saved are its files at
// the last copy, and now those that it has left.
func (e *ending) mayHaveTorn(out *tasks.Outcome, saved, now snapshot) bool {
	now = now.withoutLogs(saved, e.atAsk)
	outOfMemory := out.Cause.Is(tasks.CauseOutOfMemory)
	byOwnSignal := e.asked && (out.Signal == "SIGTERM" || out.Signal == "SIGINT")

	switch {
	case e.killed, out.Exit == statusKilled, outOfMemory:
		return true
	case out.Signal == "": // it has exited by itself
		return false
	case !byOwnSignal, e.wasOpen:
		return true
	case !now.equal(e.atAsk.withoutLogs(saved, e.atAsk)): // a process that outlived the signal has saved, such as the child of a shell
		return false
	}

	// The signal may have come between two writes to one file. A file that was renamed into its place is whole.
	return now.rewrites(saved)
}
