package jobs

import (
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// There are more ids than the command waits for at once.
func TestWaitForMany(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(nil))
	ids := cmdtest.SubmitMany(t, addr, maxWaits+20, "exit", "5")
	cmdtest.NewConsole("").Want(t, append([]string{"wait", "-q", "-addr", addr}, ids...), maxWaits+20, "", "")
	more := cmdtest.SubmitMany(t, addr, 30, "exit", "5")
	cmdtest.NewConsole("").Want(t, append([]string{"wait", "-q", "-addr", addr}, append(ids, more...)...), 101, "", "")
}
