package sender

import (
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// LeavesBeforeChanges is the value of follow.Job.Leaves for a command that has submitted the job with this ID. After a
// signal, the command ends without waiting for the changes of its tasks, and says how to get them.
func (s *Sender) LeavesBeforeChanges(id tasks.ID) bool {
	if !s.Stop.Signalled() {
		return false
	}

	if s.Client.Addr() != client.ThisProcess { // a temporary agent ends with the command, and its jobs with it
		s.Env.Note("the job was cancelled, and its changes are being stored; "+
			"hint: download them later with: scagent fetch -always -out-dir DIR %s", id.Short())
	}
	return true
}
