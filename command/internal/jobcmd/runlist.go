package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// TaskTable builds a table of tasks and jobs, as "scagent tasks" prints it. A job with a single
// task is shown as that task.
type TaskTable struct {
	Now       time.Time
	Width     int  // the maximum width; 0 means no limit, as for piped output
	ShowsKeys bool // set for a list of different jobs

	rows   render.Table
	owners []string // the owner of each row
	keys   []string // the key of each row, or "-"
	usages render.Usages
}

func (t *TaskTable) Task(k *api.TaskStatus) { t.task(k, k.Rounds) }

func (t *TaskTable) task(k *api.TaskStatus, rounds []tasks.ID) {
	details := render.JoinNonEmpty("; ", Details(k), render.UsageLine(t.usages[k.ID]), t.roundsText(rounds))
	t.add(k.ID, k.Owner, k.Key, cmp.Or(k.Name, k.Command, string(k.Kind)), k.Input, string(k.State), k.Worker, k.QueuedAt, runTime(k, t.Now), details)
}

func (t *TaskTable) run(r *api.RunSummary) {
	var rounds []tasks.ID
	if r.Rounds != nil {
		rounds = *r.Rounds
	}

	if r.Task != nil && !r.Several {
		t.task(r.Task, rounds)
		return
	}

	stalled := r.Running == 0 || r.Preparing > 0 || r.Wait.Is(tasks.WaitFiles)
	text := taskTotals(r, t.Now) + render.If(stalled, render.Prefixed("; ", cmdmsg.Summary(r.Waits)))
	text += render.Prefixed("; ", t.roundsText(rounds))
	t.add(r.Run, r.Owner, r.Key, cmp.Or(r.Name, r.Command), "", string(top.StateOf(r)), "", r.QueuedAt, lasted(r.StartedAt, r.FinishedAt, t.Now), text)
}

// roundsText returns "retried as" followed by the IDs of a job's retries, or "" if there are none.
func (t *TaskTable) roundsText(rounds []tasks.ID) string {
	return render.Prefixed("retried as ", strings.Join(lists.Map(rounds, t.idText), " "))
}

// idText returns the short form of id for a terminal, and the full form otherwise.
func (t *TaskTable) idText(id tasks.ID) string {
	if t.Width == 0 { // grep has to find the id that submit or retry printed
		return id.String()
	}
	return id.Short()
}

func (t *TaskTable) add(id tasks.ID, owner, key, command, input, state, worker string, queued *api.Time, took, details string) {
	age := "-"
	if queued != nil {
		age = ageText(t.Now.Sub(queued.Time))
	}

	row := []string{t.idText(id), command, input, state, worker, age, took, details}
	t.owners = append(t.owners, cmp.Or(owner, "-"))
	t.keys = append(t.keys, cmp.Or(key, "-"))
	t.rows = append(t.rows, lists.Map(row, func(cell string) string { return cmp.Or(cell, "-") }))
}

// String returns the table. It has an INPUT or KEY column only if some row has an input or a key,
// and an OWNER column only if there are several owners.
func (t *TaskTable) String() string {
	const input = 2
	all := append(render.Table{{"ID", "COMMAND", "INPUT", "STATE", "WORKER", "AGE", "TOOK", "DETAILS"}}, t.rows...)
	if !slices.ContainsFunc(t.rows, func(row []string) bool { return row[input] != "-" }) {
		for i := range all {
			all[i] = slices.Delete(all[i], input, input+1)
		}
	}

	addColumn := func(heading string, cells []string) {
		column := len(all[0]) - 1 // before the details, so that the other columns keep their places
		for i, cell := range append([]string{heading}, cells...) {
			all[i] = slices.Insert(all[i], column, cell)
		}
	}
	if t.hasSeveralOwners() {
		addColumn("OWNER", t.owners)
	}
	if t.ShowsKeys && slices.ContainsFunc(t.keys, func(key string) bool { return key != "-" }) {
		addColumn("KEY", t.keys)
	}
	return all.Within(t.Width)
}

// hasSeveralOwners reports whether the rows have more than one owner. It ignores jobs without one.
func (t *TaskTable) hasSeveralOwners() bool {
	named := slices.DeleteFunc(slices.Clone(t.owners), func(owner string) bool { return owner == "-" })
	return len(slices.Compact(named)) > 1
}

// Details returns the DETAILS cell for a task, which is its Condition without hints and notes. If
// the task has run before, the text starts with the attempt number, as used by logs -attempt.
func Details(k *api.TaskStatus) string {
	isRepeated := k.State != tasks.StateQueued && hasRunBefore(k)
	return render.JoinNonEmpty(": ", render.If(isRepeated, fmt.Sprint("attempt ", k.Attempt)), cmdmsg.Summary(Condition(k)))
}

// hasRunBefore reports whether an earlier attempt of a task has begun. The number alone doesn't tell, because
// it also grows when a task that hasn't started moves to another worker.
func hasRunBefore(k *api.TaskStatus) bool {
	return slices.ContainsFunc(k.Attempts, func(a api.AttemptStatus) bool {
		return a.Attempt < k.Attempt && !a.Cause.Is(tasks.CauseMoved)
	})
}

// maxAttemptLookups is the most requests that one call of loadAttempts makes.
const maxAttemptLookups = 200

// loadAttempts fetches the earlier attempts of the given tasks, because the agent's lists omit
// them. If a request fails, that task is shown as not having run before.
func loadAttempts(ctx context.Context, cl *client.Client, list []api.TaskStatus, runs []api.RunSummary) {
	lookups := 0
	load := func(k *api.TaskStatus) {
		if k == nil || k.Attempt < 2 || k.State == tasks.StateQueued || lookups == maxAttemptLookups {
			return
		}

		lookups++
		if whole, err := cl.Task(ctx, k.ID); err == nil {
			k.Attempts = whole.Attempts
		}
	}

	for i := range list {
		load(&list[i])
	}
	for i := range runs {
		load(runs[i].Task)
	}
}

// Condition returns what a task waits for, its time limit while it runs, or how it failed.
func Condition(k *api.TaskStatus) string {
	text := cmp.Or(k.Waits, outcome.WhyCancelled(k))
	switch {
	case k.Stopping:
		text = "stopping"
	case k.State == tasks.StateRunning && k.TimeoutSeconds > 0 && k.Waits == "":
		text = "time limit " + timeLimit(k)
	case k.State.Final() && outcome.ExitStatus(k) != cmdutil.ExitOK && !outcome.Cancelled(k): // for a cancelled task, the state is enough
		text = outcome.CauseAndLine(k)
	}
	return text
}

// timeLimit formats the time limit of an unfinished task. It returns "" if there is none.
func timeLimit(k *api.TaskStatus) string {
	return render.If(k.TimeoutSeconds > 0, render.Duration(time.Duration(k.TimeoutSeconds*float64(time.Second)).Round(time.Microsecond)))
}

// taskTotals returns how many tasks of a run are in which state, and an estimate of the time left.
func taskTotals(r *api.RunSummary, now time.Time) string {
	parts := []string{fmt.Sprintf("%d/%d%s done", r.Done, r.Count+r.Unsent, render.If(r.Growing && r.Unsent == 0, "+"))}
	for _, p := range []struct {
		n    int
		word string
	}{{r.Failed, "failed"}, {r.Lost, "lost"}, {r.Cancelled, "cancelled"}, {r.Running - r.Preparing, "running"}, {r.Preparing, "preparing"}} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", p.n, p.word))
		}
	}

	parts = append(parts, render.If(r.Unsent > 0 && !r.Growing, fmt.Sprint(r.Unsent, " not submitted")))
	parts = append(parts, render.If(r.Interrupted && !r.Found, "interrupted"), render.If(r.Stopping, "stopping"), render.If(r.Found, "found"))
	parts = append(parts, render.If(r.Held && r.Running > 0, "held")) // with no running tasks, Waits already says so
	if r.Retries != nil {
		parts = append(parts, fmt.Sprintf("%d %s", len(*r.Retries), phrase.Plural(len(*r.Retries), "retry", "retries")))
	}

	ran := r.Done + r.Failed + r.Lost
	open := r.Queued + r.Running
	start, hasRate := r.RateStart()
	isUnderWay := hasRate && ran > 0 && open > 0
	isSteady := !r.Growing && !r.Stopping
	if isUnderWay && isSteady {
		since := now.Sub(start)
		left := time.Duration(float64(since) / float64(ran) * float64(open))
		parts = append(parts, render.Duration(left.Round(time.Second))+" left")
	}
	return render.JoinNonEmpty(", ", parts...)
}

// ageText returns how long ago something was, in one unit.
func ageText(d time.Duration) string {
	d = max(0, d) // clocks of two hosts may differ
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dd", d/(24*time.Hour))
}

// runTime returns how long a task ran, or has run so far.
func runTime(k *api.TaskStatus, now time.Time) string {
	if k.FinishedAt == nil && (k.State != tasks.StateRunning || k.Phase != "") {
		return "-"
	}
	return lasted(k.StartedAt, k.FinishedAt, now)
}

// lasted formats the time between from and to, or between from and now if to is nil. It returns "-"
// if from is nil.
func lasted(from, to *api.Time, now time.Time) string {
	if from == nil {
		return "-"
	}
	return durationText(cmp.Or(to, &api.Time{Time: now}).Sub(from.Time))
}

// durationText returns a duration for a table.
func durationText(d time.Duration) string {
	d = max(0, d) // clocks of two hosts may differ
	if d < time.Minute {
		return d.Round(time.Millisecond).String()
	}
	return render.Duration(d.Round(time.Second))
}
