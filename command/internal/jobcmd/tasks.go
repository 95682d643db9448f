package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// TasksCommand is "scagent tasks".
var TasksCommand = cmdutil.WithAgent(tasksFlags, runTasks)

// maxListed is the largest number of tasks that an agent lists.
const maxListed = 10_000

// tasksOptions are the parsed arguments of tasks.
type tasksOptions struct {
	cmdutil.Common
	states   []string // the values of -state; empty means all
	function string
	key      string
	limit    int
	mine     bool
	here     bool
	pool     bool
	filter   listFilter
	after    string // an ID or the end of one; if empty, the newest tasks are listed
}

func tasksFlags(o *tasksOptions, f *cmdflag.Set) {
	o.limit = 50
	f.Words(&o.states, "state", "`STATE,…`: list only tasks in these states; the choices are queued, running, done, failed, cancelled and lost", lists.Convert[string](states)...)
	f.Text(&o.function, "function", "list only calls of the Go function `NAME`")
	f.Text(&o.key, "key", "list only the tasks of jobs with this `KEY`")
	f.Bool(&o.mine, "mine", "list only the jobs that you submitted on this host")
	o.filter.define(f)
	f.Int(&o.limit, "limit", "list only the newest `N` tasks or jobs; with -after, list the first N instead")
	f.Add(cmdflag.FuncValue(func(s string) error {
		o.after = s
		return CheckIDs([]string{s})
	}), "after", "list only tasks that were submitted after the task `ID`")
	f.Bool(&o.here, "here", "instead, list the tasks of all users that are running on this host, with their CPU and memory usage")
	f.Bool(&o.pool, "pool", "instead, list the unfinished jobs of all users and hosts, with the slots that they occupy")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if o.limit < 1 || o.limit > maxListed {
			return fmt.Errorf("invalid -limit %d: expected 1 to %d", o.limit, maxListed)
		}
		if others := f.Given("state", "function", "key", "after", "mine", "owner", "since", "pool"); o.here && len(others) > 0 {
			return fmt.Errorf("%s can't be used with -here, which lists every task running on this host", others[0])
		}
		if others := f.Given("state", "function", "key", "after", "since"); o.pool && len(others) > 0 {
			return fmt.Errorf("%s can't be used with -pool, which lists the unfinished jobs of all hosts", others[0])
		}
		if o.mine && o.filter.owner != "" {
			return errors.New("-mine and -owner can't be used together")
		}
		return cmdflag.NoOperands(operands)
	}
}

// states lists the task states in the order in which a task goes through them.
var states = []tasks.State{tasks.StateQueued, tasks.StateRunning, tasks.StateDone, tasks.StateFailed, tasks.StateCancelled, tasks.StateLost}

// listCut says that a list is not complete, and listCutHint how to see more.
const (
	listCut     = "showing only %d %s"
	listCutHint = "; hint: to see more, use a higher -limit"
)

// runTasks lists runs or tasks.
func runTasks(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *tasksOptions, _ []string) (int, error) {
	if o.here {
		return cmdutil.ExitOK, listHere(ctx, e, cl, o)
	}

	if o.pool {
		return cmdutil.ExitOK, listPool(ctx, e, cl, o)
	}

	if strings.Contains(o.filter.owner, "@") {
		cl = cl.OwnedBy(o.filter.owner)
	}
	if o.mine {
		var err error
		if cl, err = onlyMine(ctx, cl); err != nil {
			return 0, err
		}
	}

	var incomplete, lacksReplica bool
	cl = cl.OnIncomplete(func() { incomplete = true })
	cl = cl.OnMissingReplica(func() { lacksReplica = true })

	var list []api.TaskStatus
	runs, known, err := o.runs(ctx, cl)

	if err == nil && !known {
		list, err = o.selectTasks(ctx, e, cl)
	}

	runs = narrow(e, o, "job", runs, listedRun)
	list = narrow(e, o, "task", list, listedTask)

	if err == nil && incomplete {
		e.Warn("the list omits the keepers' jobs, because the keepers didn't respond")
	}
	if err == nil && lacksReplica {
		e.Warn("the list omits the jobs of a replica of this program, because it didn't respond")
	}

	isComplete := !incomplete && !lacksReplica
	switch {
	case err != nil:
		return 0, err
	case !o.Quiet:
		explainTasks(e, ctx, cl, len(runs)+len(list) == 0 && !o.JSON && isComplete, o)
		defer noteKeepersOfList(e, ctx, cl) // after the list, because a silent keeper delays it
	}

	if o.JSON {
		return cmdutil.ExitOK, e.WriteJSON(list)
	}

	nameLastRunsAsListed(runs)
	loadAttempts(ctx, cl, list, runs)
	t := TaskTable{Now: time.Now(), Width: e.Columns(), ShowsKeys: true}
	for i := range runs {
		t.run(&runs[i])
	}
	for i := range list {
		t.Task(&list[i])
	}
	return cmdutil.ExitOK, e.WriteTable(t.String())
}

// noteKeepersOfList prints the state of the keepers below a list of jobs. It warns if the list
// omits the keepers' jobs because this host has only a worker token.
func noteKeepersOfList(e *cmdutil.Env, ctx context.Context, cl *client.Client) {
	k, err := cl.Keepers(ctx)
	switch {
	case cmdutil.HasCode(err, api.CodeWorkerToken):
		e.Warn("the list omits the keepers' jobs: %v", err)
	case err == nil && len(k.Keepers) > 0:
		e.NoteKeepers(&k)
	}
}

// request returns how many tasks or jobs to ask the agent for. Without a filter, that is one more
// than -limit, so that we can tell whether the list is cut short.
func (o *tasksOptions) request() int {
	if o.filter.isSet() {
		return maxListed
	}
	return min(o.limit+1, maxListed)
}

// explainTasks prints a message if the list is empty. It also warns if the agent has queued tasks
// on disk that it doesn't run, and therefore doesn't list.
func explainTasks(e *cmdutil.Env, ctx context.Context, cl *client.Client, empty bool, o *tasksOptions) {
	info, err := cl.Info(ctx)
	if err != nil {
		return // the list is complete without these messages
	}

	if empty && len(info.QueuesAside) == 0 {
		e.Messages().Print(cmdmsg.Status, "agent %q has no tasks%s%s", info.Name, render.If(o.mine, " from "+info.Owner)+o.labelText()+o.filter.String(), render.Prefixed(" that are ", strings.Join(o.states, " or ")))
		pointToHere(e, &info, o.states)
		if len(o.states) == 0 && o.labelText() == "" {
			pointToPool(ctx, e, cl)
		}
	}
	for _, text := range info.QueuesAside {
		e.Warn("%s", printable.Text(text))
	}
}

// labelText describes -function and -key for a message, as in " of charge with the key order-17".
func (o *tasksOptions) labelText() string {
	return render.Prefixed(" of ", o.function) + render.Prefixed(" with the key ", o.key)
}

// runs returns the jobs to list. known is false if tasks must be listed instead, because the
// options ask for tasks.
func (o *tasksOptions) runs(ctx context.Context, cl *client.Client) (list []api.RunSummary, known bool, err error) {
	selectsTasks := len(o.states) > 0 || o.labelText() != "" || o.after != ""
	if o.JSON || selectsTasks {
		return nil, false, nil
	}

	list, err = cl.Runs(ctx, o.request())
	return list, err == nil, err
}

// selectTasks returns the tasks to list, in the order of their submission.
func (o *tasksOptions) selectTasks(ctx context.Context, e *cmdutil.Env, cl *client.Client) ([]api.TaskStatus, error) {
	f := client.Filter{Function: o.function, Key: o.key, Limit: o.request(), Newest: o.after == ""}
	if len(o.states) > 0 || o.after != "" {
		f.States = lists.Convert[tasks.State](o.states)
		if !f.Newest {
			var err error
			if f.After, err = FindID(ctx, e, cl, o.after); err != nil {
				return nil, err
			}
		}
		return cl.Tasks(ctx, f)
	}

	firstFinal := slices.Index(states, tasks.StateDone)
	f.States = states[:firstFinal]
	list, err := cl.Tasks(ctx, f)
	if err != nil || len(list) == f.Limit {
		return list, err
	}

	f.States = states[firstFinal:]
	f.Limit -= len(list)
	ended, err := cl.Tasks(ctx, f)
	if err != nil {
		return nil, err
	}

	list = append(list, ended...)
	slices.SortFunc(list, func(a, b api.TaskStatus) int { return a.ID.Compare(b.ID) })
	// A task that ended between the two requests is in both lists.
	return slices.CompactFunc(list, func(a, b api.TaskStatus) bool { return a.ID == b.ID }), nil
}
