//go:build integration

package scenarios

import (
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestChangeShowsInStatusAndLists(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	for _, line := range []string{"submit -detach -at +1h x", "map -detach -at +1h x ::: 1 2 3", "submit -every 1h x"} {
		id := a.run(line, 0, "")
		a.run("change -hold -priority -5 -j 2 "+id, 0, ": held, priority -5, at most 2 at once\n")
		a.run("status "+id, 0, " at most 2\n")
		a.run("status "+id, 0, " -5\n")
		a.run("status "+id, 0, "release it with: scagent change -release")
		a.run("tasks", 0, "it is held\n")

		a.run("change -json -priority 1 "+id, 0, `"held":true,"priority":1,"at_once":2`)
		a.run("change -release -j 0 "+id, 0, ": released, no limit on tasks at once\n")

		a.run("cancel "+id, 0, "")
		a.run("wait "+id, 130, "")
		a.run("change -hold "+id, 1, "the job has ended")
	}
}

func TestChangeRejectsBadInput(t *testing.T) {
	t.Parallel()
	backend := apitest.NewDurable(t, cmdtest.HostScript)
	a := jobAgent{t, cmdtest.Serve(t, server.NewHandler(backend, server.Options{}))}
	id := a.run("map -detach -at +1h x ::: 1 2", 0, "")

	a.run("change "+id, 2, "nothing to change\nscagent: hint: add -hold")
	a.run("change -hold", 2, "missing job or task ID")
	a.run("change -hold -release "+id, 2, "can't be used together")
	a.run("change -priority 32768 "+id, 2, "expected -32768 to 32767")
	a.run("change -j -1 "+id, 2, "or 0 for no limit")

	waitFor(t, func() bool { return len(backend.Tasks(tasks.ID{}, nil, 1)) > 0 })
	a.run("change -hold "+backend.Tasks(tasks.ID{}, nil, 1)[0].ID.String(), 1, "use the job's ID, "+id)
}
