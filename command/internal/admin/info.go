package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// InfoCommand is "scagent info".
var InfoCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(cmdflag.NoOperands), runInfo)

// runInfo prints information about this host's agent.
func runInfo(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, _ []string) (int, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return 0, err
	}

	// Over a hundred counters would push everything else off the screen.
	if e.Terminal && !o.JSON {
		info.Counters = nil
	}
	return cmdutil.ExitOK, e.Print(o.JSON, info, formatInfo(&info, e.Terminal))
}

func formatInfo(i *api.Info, isTerminal bool) string {
	b := &render.Fields{}
	b.Add("Name", i.Name)
	b.Add("Id", i.ID)
	b.Add("Version", i.Version)
	b.Add("Cluster", i.Cluster)
	b.Add("Roles", strings.Join(i.Roles, ", "))
	b.Add("Address", i.Addr)
	b.Add("Bound to", i.Bind)
	b.Add("Join", i.JoinError)
	b.Add("Posture", i.Posture)
	b.Add("Trust", i.Trust)
	b.Add("Access", i.TaskAccess)
	b.Add("Kinds", strings.Join(lists.Convert[string](i.Kinds), ", "))

	policy, _ := json.Marshal(i.Policy) // cannot fail: it was decoded from JSON
	b.Add("Policy", string(policy))
	b.Add("Functions", strings.Join(i.Functions, ", "))
	b.Add("Slots", fmt.Sprintf("%d busy of %d", i.Busy, i.Slots))
	b.Add("Available", render.YesNo(i.Available)+render.Prefixed(", until ", render.Time(&api.Time{Time: i.UnavailableUntil})))
	b.Add("Draining", render.If(i.Draining, "yes"))

	b.Add("Pid", fmt.Sprint(i.Pid))
	b.Add("State", i.StateDir)
	b.Add("Environments", formatCache(i.Environments, isTerminal))
	b.Add("Images", formatCache(i.Images, isTerminal)+render.Prefixed("; this worker can't run images: ", i.NoImages))
	b.Add("Socket", i.Socket+render.Prefixed(", mode ", i.SocketMode)+render.Prefixed(", group ", i.SocketGroup))
	b.Add("HTTP", render.If(i.HTTP != "", i.HTTP+", token in "+i.TokenFile))
	b.Add("Started", render.Time(&api.Time{Time: i.StartedAt}))
	b.Add("Goroutines", fmt.Sprint(i.Goroutines))

	for _, k := range slices.Sorted(maps.Keys(i.Limits)) {
		b.Add("Limit "+printable.Text(k), fmt.Sprint(i.Limits[k]))
	}
	for _, k := range slices.Sorted(maps.Keys(i.Counters)) {
		b.Add("Counter "+printable.Text(k), fmt.Sprint(i.Counters[k]))
	}
	if isTerminal {
		b.SplitHints("Join")
		b.Rename(terminalInfoLabels)
	}
	return b.String()
}

// terminalInfoLabels replaces some labels with clearer ones on a terminal. Piped output keeps the
// original labels, because scripts may look for them.
var terminalInfoLabels = map[string]string{
	"Id":      "ID",
	"Join":    "Join error",
	"Posture": "Security",
	"Access":  "Task access",
	"Kinds":   "Task kinds",
	"Pid":     "PID",
	"State":   "State dir",
}

// formatCache summarizes a cache's entries and size. It returns "" if the agent has no such cache.
func formatCache(c *api.CacheInfo, isTerminal bool) string {
	switch {
	case c == nil:
		return ""
	case !isTerminal: // scripts may read this form
		return fmt.Sprintf("%d, %d in use, %s of %s", c.Entries, c.InUse, formatBytes(c.Bytes), formatBytes(c.MaxBytes))
	case c.Entries == 0:
		return "none cached"
	}
	return fmt.Sprintf("%d cached (%s), %d in use", c.Entries, formatBytes(c.Bytes), c.InUse)
}
