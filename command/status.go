package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
)

// runStatus shows tasks and runs.
func runStatus(ctx context.Context, e *Env, cl *client.Client, o *common, ids []string) (int, error) {
	separator := ""
	return eachID(ctx, e, cl, ids, func(id tasks.ID) error {
		if o.json {
			return printStatusJSON(ctx, e, cl, id)
		}
		text, err := statusText(ctx, cl, id, e.columns())
		if err != nil {
			return err
		}
		text, separator = separator+text, "\n"
		return e.write(text)
	})
}

// printStatusJSON prints all fields of a task, or of the tasks of a run.
func printStatusJSON(ctx context.Context, e *Env, cl *client.Client, id tasks.ID) error {
	run, err := cl.RunTasks(ctx, id)
	switch {
	case err != nil:
		return err
	case len(run.Tasks) == 1 && run.Tasks[0].ID == id: // the id of a task
		return e.writeJSON(&run.Tasks[0])
	}
	return e.writeJSON(run)
}

// statusText returns the status of a task or of a run for people.
func statusText(ctx context.Context, cl *client.Client, id tasks.ID, width int) (string, error) {
	run, err := cl.Run(ctx, id)
	switch {
	case err != nil:
		return "", err
	case run.Count != 1 || run.Several || len(run.Tasks) != 1:
		return formatRun(&run, time.Now(), width), nil
	}
	t, err := cl.Task(ctx, run.Tasks[0].ID)
	return formatTask(&t, time.Now(), width), err
}

// formatTask returns all fields of a task except its output.
func formatTask(t *api.TaskStatus, now time.Time, width int) string {
	b := &fields{}
	b.add("Task", t.ID.String())
	b.add("Run", t.Run.String())
	b.add("Retry", textIf(!t.Retry.IsZero(), t.Retry.String()))
	b.add("Name", t.Name)
	b.add("Kind", string(t.Kind))
	b.add("Command", t.Command)
	b.add("Input", t.Input)
	b.add("State", string(t.State)+textIf(t.Stopping, ", stopping"))
	if t.State.Final() && exitStatus(t) != exitOK {
		b.add("Ended with", strings.TrimPrefix(failureText(t), "timeout: "))
		b.add("Last line", t.LastLine) // of standard error
	}
	b.add("Notice", t.Notice)
	b.add("Waits", t.Waits)
	b.add("Worker", t.Worker)
	b.add("Attempt", cmp.Or(textIf(t.Attempt > 0, fmt.Sprint(t.Attempt)), "none has started"))
	b.add("Queued", timeText(t.QueuedAt))
	b.add("Started", timeText(t.StartedAt))
	b.add("Time limit", timeLimit(t))
	b.add("Finished", timeText(t.FinishedAt))
	if t.StartedAt != nil && t.FinishedAt != nil {
		b.add("Took", t.FinishedAt.Sub(t.StartedAt.Time).Round(time.Millisecond).String())
	}
	if t.MaxRSSBytes > 0 {
		b.add("CPU", fmt.Sprintf("%.3fs user, %.3fs system", t.UserSeconds, t.SystemSeconds))
		b.add("Memory", fmt.Sprintf("%.1f MB at its peak", float64(t.MaxRSSBytes)/1e6))
	}
	if len(t.Result) > 0 && string(t.Result) != "null" {
		b.add("Result", shorten(string(t.Result), 1000))
	}
	for _, f := range t.Outputs {
		b.add("File", fmt.Sprintf("%s (%d bytes)", f.Name, f.Size))
	}
	if len(t.Attempts) == 0 {
		return b.String()
	}
	return b.String() + "\n" + formatAttempts(t, now).within(width)
}

// formatAttempts returns a table of the attempts at a task.
func formatAttempts(t *api.TaskStatus, now time.Time) table {
	list := table{{"ATTEMPT", "WORKER", "STARTED", "TOOK", "ENDED WITH"}}
	for i := range t.Attempts {
		a := &t.Attempts[i]
		k := api.TaskStatus{State: tasks.StateFailed, Reason: a.Reason, ExitCode: a.ExitCode, Signal: a.Signal, Error: a.Error, StartedAt: a.StartedAt, FinishedAt: a.FinishedAt}
		ended := causeOf(&k)
		if a.Attempt == t.Attempt && a.FinishedAt == nil {
			k.State, ended = tasks.StateRunning, "-"
		} else if a.Reason == tasks.OK {
			ended = "exit 0"
		}
		list = append(list, []string{fmt.Sprint(a.Attempt), cmp.Or(a.Worker, "-"), cmp.Or(timeText(a.StartedAt), "-"), runTime(&k, now), ended})
	}
	return list
}

// timeText formats a time; nil is empty.
func timeText(t *api.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// maxShown limits the tasks in the status of a run. If a run has more, only running tasks are listed.
const maxShown = 20

// formatRun returns the progress of a run with several tasks, the reasons of failures, and the tasks.
func formatRun(r *api.RunOverview, now time.Time, width int) string {
	b := &fields{}
	b.add("Run", r.Run.String())
	b.add("Retry of", textIf(!r.RetryOf.IsZero(), r.RetryOf.String()))
	if r.Retries != nil {
		b.add("Retries", strings.Join(each(*r.Retries, tasks.ID.String), " "))
	}
	b.add("Name", r.Name)
	b.add("Command", r.Command)
	b.add("State", string(top.StateOf(&r.RunSummary)))
	b.add("Tasks", taskTotals(&r.RunSummary, now))
	if i := slices.IndexFunc(r.Tasks, func(k api.TaskStatus) bool { return k.Notice != "" }); i >= 0 {
		b.add("Notice", r.Tasks[i].Worker+": "+r.Tasks[i].Notice)
	}
	b.add("Waits", r.Waits)
	for _, m := range r.Missing {
		b.add("Missing", m.Text)
	}
	if i := slices.IndexFunc(r.Tasks, func(k api.TaskStatus) bool { return whyCancelled(&k) != "" }); i >= 0 {
		b.add("Cancelled", whyCancelled(&r.Tasks[i]))
	}
	b.add("Queued", timeText(r.QueuedAt))
	b.add("Started", timeText(r.StartedAt))
	b.add("Finished", timeText(r.FinishedAt))
	if r.StartedAt != nil && r.FinishedAt != nil {
		b.add("Took", durationText(r.FinishedAt.Sub(r.StartedAt.Time)))
	}
	text := b.String()

	failed := summary{of: "task", more: r.Failed + r.Lost}
	list := taskTable{now: now, width: width}
	for i := range r.Tasks {
		k := &r.Tasks[i]
		if k.State == tasks.StateFailed || k.State == tasks.StateLost {
			failed.more--
			failed.add(failedTask(k), k.Worker, causeAndLine(k))
		}
		if len(list.rows) < maxShown && (r.Count <= maxShown || k.State == tasks.StateRunning) {
			list.task(k)
		}
	}
	if lines := failed.lines(); len(lines) > 0 {
		text += "\n" + strings.Join(lines, "\n") + "\n"
	}
	if len(list.rows) > 0 {
		text += "\n" + list.String()
	}
	return text
}
