package calls

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestExecutorOutlastsItsWorkers(t *testing.T) {
	inBubble(t, func(c *caller) {
		if err := os.WriteFile("_scagent_entry.py", nil, 0o644); err != nil {
			c.Fatal(err)
		}

		worker := dispatch.Worker{ID: apitest.NodeID("w1"), Boot: "1", Name: "w1", Slots: 2, Known: true,
			Available: true, Kinds: []tasks.Kind{tasks.Python}, Interpreters: []string{"python3"}}
		c.backend.Pool = append(c.backend.Pool, api.Member{ID: worker.ID, Name: worker.Name, Slots: worker.Slots})

		c.start("-py", "_scagent_entry.py:call", "-results", ".", "-on", "w1")
		c.write(`{"id":0,"args":[0],"options":{"slots":2}}`)
		c.wantResult("0")

		away := worker
		away.Available = false
		c.backend.Update(away)
		time.Sleep(time.Minute)

		c.write(`{"id":1,"args":[1]}`)
		c.write(`{"id":2,"args":[1],"options":{"slots":2}}`)
		c.write(`{"id":3,"args":[1],"options":{"retry":1}}`)
		c.write(`{"id":4,"args":[4]}`)
		time.Sleep(20 * time.Minute)

		c.write(`{"cancel":4}`)

		var r reply
		if err := c.stdout.Decode(&r); err != nil || !strings.Contains(r.Notice, "waiting for a worker to return: no worker") {
			c.Fatalf("the line is %+v with the error %v, %v; want the reason for the wait", r, r.Error, err)
		}

		c.wantErrors(1, reasonCancelled)

		c.backend.Update(worker)
		for range 3 {
			c.wantResult("1")
		}

		c.write(`{"end":true}`)
		c.wantExit(cmdutil.ExitOK)
	})
}
