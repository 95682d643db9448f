package sender

import (
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// LeavesBeforeChanges is the value of follow.Job.Leaves for a command that has submitted the job with this ID. It says
// how to get the changes of the cancelled tasks, and returns true.
func (s *Sender) LeavesBeforeChanges(id tasks.ID) bool {
	if s.Client.Addr() != client.ThisProcess { // a temporary agent ends with the command, and its jobs with it
		s.Env.Note("the job was cancelled, and its changes are being stored; "+
			"hint: to download them, run: scagent wait %s; scagent fetch -always -out-dir DIR %[1]s", id.Short())
	}
	return true
}
