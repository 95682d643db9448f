package home

import (
	"path/filepath"
	"time"
)

// portWantedName is locked by a copy that starts, while it waits for the port that the agent of the directory has inherited.
const portWantedName = "port-wanted"

// portPatience is several times the interval at which a copy looks for that lock.
const portPatience = 3 * time.Second

// AskForPort waits until the agent of the directory has closed its inherited port. That agent does not open it again before
// done is called.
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

// IsPortWanted reports whether a copy that is starting waits for the inherited port.
func (d ProgramDir) IsPortWanted() bool { return isLocked(d.Path, portWantedName) }
