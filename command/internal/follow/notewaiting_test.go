package follow

import (
	"io"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestWaitSaysWhichAgentIsGone(t *testing.T) {
	job := tasks.ID{1}
	for want, failure := range map[string]error{
		"the local agent, so waiting for it to return (job " + job.Short() + ")": io.EOF,
		"the agent that has job " + job.Short() + " is unavailable":              &api.Error{Code: api.CodeOwnerAway},
	} {
		c := cmdtest.NewConsole("")
		if NoteWaiting(&c.Env, job, failure); !strings.Contains(c.Err.String(), want) {
			t.Errorf("after %v the message is %q, want %q", failure, &c.Err, want)
		}
	}
}
