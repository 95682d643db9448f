package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// listPool lists the open jobs of all agents.
func listPool(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *tasksOptions) error {
	all, err := cl.PoolJobs(ctx)
	if err != nil {
		return err
	}

	if o.mine {
		info, err := cl.Info(ctx)
		if err != nil {
			return err
		}
		all.Jobs = slices.DeleteFunc(all.Jobs, func(j api.PoolJob) bool { return !isMine(&j, &info) })
	}

	list := slices.DeleteFunc(all.Jobs, func(j api.PoolJob) bool { return !o.filter.hasOwner(j.Owner) })
	if len(list) > o.limit {
		e.Note(listCut+"; note: slots in use by all jobs: %s"+listCutHint, o.limit, phrase.Plural(o.limit, "job", "jobs"), render.SlotsByOwner(list))
		list = list[:o.limit]
	}

	for _, line := range render.UnlistedAgents(&all) {
		e.Warn("%s", line)
	}

	if o.JSON {
		return e.WriteJSON(list)
	}
	return e.WriteTable(poolTable(list, &TaskTable{Now: time.Now(), Width: e.Columns()}).Within(e.Columns()))
}

func poolTable(list []api.PoolJob, like *TaskTable) render.Table {
	table := render.Table{{"OWNER", "NAME", "SLOTS", "RUNNING", "WAITING", "AGE", "ID"}}
	for _, j := range list {
		table = append(table, []string{
			render.PoolJobOwner(&j),
			render.PoolJobName(&j),
			fmt.Sprint(j.Slots),
			fmt.Sprint(j.Running),
			fmt.Sprint(j.Waiting),
			ageText(like.Now.Sub(j.QueuedAt.Time)),
			cmp.Or(render.If(!j.ID.IsZero(), like.idText(j.ID)), "-"),
		})
	}
	return table
}

// pointToPool mentions -pool below an empty list, if other hosts are busy.
func pointToPool(ctx context.Context, e *cmdutil.Env, cl *client.Client) {
	members, _ := cl.Members(ctx) // only needed for the hint
	if slices.ContainsFunc(members, func(m api.Member) bool { return !m.Self && m.Status == "alive" && m.Busy > 0 }) {
		e.Messages().Print(cmdmsg.Note, "other hosts are running tasks; hint: list their jobs, on a host that can submit, with: scagent tasks -pool")
	}
}

// isMine reports whether a job belongs to the current user, whom info identifies.
func isMine(j *api.PoolJob, info *api.Info) bool {
	if j.ID.IsZero() { // a job of another agent, such as a temporary one on this host
		return j.Owner == info.Owner
	}
	return api.IdentityOf(info).Owns(j.Owner, j.From)
}
