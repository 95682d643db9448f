package sender

import (
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// LeavesBeforeChanges implements follow.Job.Leaves for the command that submitted the given job. It
// tells the user how to download the cancelled tasks' changes later, and always returns true.
func (s *Sender) LeavesBeforeChanges(id tasks.ID) bool {
	if s.Client.Addr() != client.ThisProcess { // a temporary agent ends with the command, and its jobs with it
		s.Env.Note("the job was cancelled, and its changes are being stored; "+
			"hint: to download them, run: scagent wait %s; scagent fetch -always -out-dir DIR %[1]s", id.Short())
	}
	return true
}
