package home

import (
	"path/filepath"
	"time"
)

// portWantedName is the file that a starting copy of a program locks to ask for the default port,
// if the directory's agent has inherited that port.
const portWantedName = "port-wanted"

// portPatience is how long AskForPort waits. It is several times the interval at which a running
// copy checks for the request.
const portPatience = 3 * time.Second

// AskForPort asks the agent in d to close the default port that it has inherited, and waits up to
// portPatience for that. The agent won't reopen the port until done is called.
func (d ProgramDir) AskForPort() (done func()) {
	wanted, err := tryLock(filepath.Join(d.Path, portWantedName))
	if err != nil { // another copy was first
		return func() {}
	}

	for deadline := time.Now().Add(portPatience); d.InUse() && time.Now().Before(deadline); time.Sleep(lockPoll) {
		if contact, _ := d.Contact(); !contact.HasInherited {
			break
		}
	}
	return wanted.release
}

// IsPortWanted reports whether another copy of the program is starting, and is waiting for the port
// that d's agent has inherited.
func (d ProgramDir) IsPortWanted() bool { return isLocked(d.Path, portWantedName) }
