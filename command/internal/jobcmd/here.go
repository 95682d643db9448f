package jobcmd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// listHere lists the tasks that run on the agent's host, for any user.
func listHere(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *tasksOptions) error {
	list, err := cl.TasksHere(ctx)
	if err != nil {
		return err
	}

	if o.Flags.IsSet("limit") && len(list) > o.limit {
		list = list[len(list)-o.limit:]
		e.Note(listCut+listCutHint, o.limit, phrase.Plural(o.limit, "task", "tasks"))
	}

	if o.JSON {
		return e.WriteJSON(list)
	}
	if len(list) == 0 {
		e.Status("no tasks are running on this host")
	}
	return e.WriteTable(hereTable(list, time.Now(), e.Terminal).Within(e.Columns()))
}

// hereTable returns the table for "scagent tasks -here". On a terminal it adds a GPU column, if any
// task uses a GPU.
func hereTable(list []api.HostTask, now time.Time, terminal bool) render.Table {
	table := render.Table{{"OWNER", "FROM", "NAME", "STATE", "AGE", "CPU", "MEMORY"}}
	for i := range list {
		t := &list[i]
		state := cmp.Or(render.If(t.Stopping, "stopping"), render.If(t.Waiting != "", "waiting"), "running")
		cpu, memory := render.Usage(t)
		table = append(table, []string{
			cmp.Or(t.Owner, "-"), t.From, cmp.Or(t.Name, t.Command, string(t.Kind)), state, ageText(now.Sub(t.StartedAt)), cpu, memory,
		})
	}

	if terminal && slices.ContainsFunc(list, func(t api.HostTask) bool { return t.GPUs != "" }) {
		table[0] = append(table[0], "GPU")
		for i := range list {
			table[i+1] = append(table[i+1], cmp.Or(list[i].GPUs, "-"))
		}
	}
	return table
}

// pointToHere suggests -here if this host is running tasks that the list doesn't include.
func pointToHere(e *cmdutil.Env, info *api.Info, states []string) {
	wantsRunning := len(states) == 0 || slices.Contains(states, string(tasks.StateRunning))
	if n := info.Busy; n > 0 && wantsRunning {
		e.Messages().Print(cmdmsg.Note, "%d %s busy on this host; hint: see what is running with: scagent tasks -here", n, phrase.Plural(n, "slot is", "slots are"))
	}
}
