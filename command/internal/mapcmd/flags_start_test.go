package mapcmd

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestDetachedShareOfSlotsDoesNotWaitForDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := client.ForHandler(server.NewHandler(apitest.NewDurable(t, cmdtest.HostScript), server.Options{}))
		defer c.Close()
		o, err := cmdtest.Parsed(mapFlags, []string{"-detach", "-j", "50%", "-where", `name == "w9"`, "x"})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := o.countSlots(ctx, c, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}}); !cmdutil.HasCode(err, api.CodeNoMatch) {
			t.Errorf("without a worker that matches: %v, want no_match within a minute", err)
		}
	})
}
