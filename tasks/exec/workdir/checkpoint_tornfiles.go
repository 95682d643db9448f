package workdir

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// statusKilled is the exit status of a shell whose child process got SIGKILL.
const statusKilled = 128 + 9

// ending records how a program ended, in order to decide whether its checkpoint files are intact.
type ending struct {
	killed bool // a process that may have been writing was killed

	asked   bool     // the program got SIGINT or SIGTERM from this agent
	wasOpen bool     // a file was open for writing at such a signal
	atAsk   snapshot // the files at the last such signal
}

// note records the state of the files just before a signal is sent. err is the error from scanning
// them.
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

// mayHaveTorn reports whether the program may have been killed in the middle of writing its
// checkpoint. saved is the state of the files at the last copy, and now is the state in which the
// program left them.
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
	case !now.equal(e.atAsk.withoutLogs(saved, e.atAsk)): // a process that outlived the signal, such as a shell's child, has saved since
		return false
	}

	// The signal may have come between two writes to one file. A file that was renamed into its place is whole.
	return now.rewrites(saved)
}
