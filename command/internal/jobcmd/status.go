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
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// StatusCommand is "scagent status".
var StatusCommand = cmdutil.WithAgentOfJob(cmdutil.OnlyCommon(CheckIDs), runStatus)

// runStatus shows tasks and runs.
func runStatus(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, ids []string) (int, error) {
	separator := ""
	return eachID(ctx, e, cl, ToRead, ids, func(id tasks.ID) error {
		if o.JSON {
			return printStatusJSON(ctx, e, cl, id)
		}
		text, err := statusText(ctx, cl, id, e.Columns())
		if err != nil {
			return err
		}

		text, separator = separator+text, "\n"
		return e.WriteTable(text)
	})
}

// printStatusJSON prints all fields of a task, or of the tasks of a run.
func printStatusJSON(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID) error {
	run, err := cl.RunTasks(ctx, id)
	if err != nil {
		return err
	}

	warnOfData(e, run.Tasks)
	if conflict := delivery.ConflictOfTasks(run.Tasks...); conflict != "" {
		e.Warn("%s", conflict)
	}

	if len(run.Tasks) == 1 && run.Tasks[0].ID == id { // the id of a task
		return e.WriteJSON(&run.Tasks[0])
	}
	return e.WriteJSON(run)
}

// statusText returns the status of a task or of a run for people.
func statusText(ctx context.Context, cl *client.Client, id tasks.ID, width int) (string, error) {
	run, err := cl.Run(ctx, id)
	if err != nil {
		return "", err
	}

	usages := measure(ctx, cl, id, &run)
	report := reportOf(ctx, cl, id, &run)
	if width > 0 {
		showFailedRunsAsListed(ctx, cl, &report)
	}
	last := describeLastRun(ctx, cl, &run)
	if run.Count != 1 || run.Several || len(run.Tasks) != 1 {
		run.Waits = withListedID(run.Waits, &last)
		loadAttempts(ctx, cl, run.Tasks[:min(len(run.Tasks), maxShown)], nil)
		saved, _ := cl.Checkpoints(ctx, id) // the status is useful without them
		return formatRun(&run, &report, saved, usages, delivery.ConflictOfJob(&run), time.Now(), width), nil
	}

	t, err := cl.Task(ctx, run.Tasks[0].ID)
	t.Waits = withListedID(t.Waits, &last)
	return formatTask(&t, &run, &report, usages[t.ID], delivery.ConflictOfTasks(t), time.Now(), width), err
}

// messageFields are the fields that contain scagent's own messages.
var messageFields = []string{"Ended with", "Conflict", "Cancelled", "Notice", "Note", "Hint", "Waits", "Missing", "Left out", "Not saved", "Failed run"}

// terminalLabels replaces some labels with clearer ones on a terminal. Piped output keeps the
// original labels, because scripts may look for them.
var terminalLabels = map[string]string{"Waits": "Waiting", "Peak": "Peak memory", "Not saved": "Save error", "Left out": "Excluded"}

// jobLabel returns the label for a job's ID: "Job" on a terminal, and "Run" in piped output (width
// 0), where existing scripts look for that word.
func jobLabel(width int) string {
	if width == 0 {
		return "Run"
	}
	return "Job"
}

// formatTask returns all fields of a task except its output. usage may be nil, and conflict empty.
func formatTask(t *api.TaskStatus, run *api.RunOverview, report *api.Report, usage *api.TaskUsage, conflict string, now time.Time, width int) string {
	b := &render.Fields{}
	if isWholeJob := t.ID == run.Run || t.Index == 0 && !run.Several; width > 0 && isWholeJob {
		b.Add("Job", t.ID.String()) // the ID that submit printed
	} else {
		b.Add("Task", t.ID.String())
		b.Add(jobLabel(width), t.Run.String())
	}
	b.Add("Retry", render.If(!t.Retry.IsZero(), t.Retry.String()))
	b.Add("Name", t.Name)
	b.Add("Key", t.Key)
	b.Add("Owner", t.Owner)
	b.Add("Kind", string(t.Kind))
	b.Add("Command", t.Command)
	b.Add("Input", t.Input)
	addEnvironment(b, t)
	b.Add("State", string(t.State)+render.If(t.Stopping, ", stopping"))
	b.Add("Phase", string(t.Phase))
	b.Add("Conflict", conflict)

	if t.State.Final() && outcome.ExitStatus(t) != cmdutil.ExitOK {
		b.Add("Ended with", endText(t, width))
		b.Add("Last line", t.LastLine) // the last line of standard error
		b.Add("Directory", outcome.KeptText(t, now))
	}

	b.Add("Cancelled", render.Prefixed("by ", t.CancelledBy))
	b.Add("Notice", t.Notice)
	addHints(b, width, *t)
	addSettings(b, &run.RunSummary)
	b.Add("Waits", t.Waits)
	b.Add("Worker", t.Worker)
	onlyMoved := width > 0 && t.Attempt > 1 && !hasRunBefore(t)
	if run.Schedule == nil && !onlyMoved { // a schedule has no attempts; only its runs do
		b.Add("Attempt", attemptText(t))
	}
	b.Add("Queued", render.Time(t.QueuedAt))
	b.Add("Started", render.If(t.Phase == "", render.Time(t.StartedAt)))
	b.Add("Time limit", timeLimit(t))
	addCheckpoint(b, t)
	b.Add("Finished", render.Time(t.FinishedAt))

	if t.StartedAt != nil && t.FinishedAt != nil {
		b.Add("Took", t.FinishedAt.Sub(t.StartedAt.Time).Round(time.Millisecond).String())
	}
	if t.State == tasks.StateRunning {
		addUsage(b, usage)
	}
	if t.MaxRSSBytes > 0 {
		b.Add("CPU", fmt.Sprintf("%.3fs user, %.3fs system", t.UserSeconds, t.SystemSeconds))
	}
	if hasPeakField := width > 0 && report.Largest != nil; t.MaxRSSBytes > 0 && !hasPeakField { // scripts may look for either
		b.Add("Memory", fmt.Sprintf("%.1f MB at its peak", float64(t.MaxRSSBytes)/1e6)+render.If(t.PeakMemoryBytes > t.MaxRSSBytes, ", in its largest process"))
	}
	addReport(b, report, false)
	addNoMemoryLimit(b, []api.TaskStatus{*t}, render.Usages{t.ID: usage})

	if t.Reused {
		b.Add("Reused", "an earlier task's result, so this task didn't run")
	}
	if why := t.Cause.OrZero().NotReusable; why != "" {
		b.Add("Reuse", "not saved for reuse, because "+why)
	}
	if len(t.Result) > 0 && string(t.Result) != "null" && !opaque.IsAnswer(t.Kind, t.Result) {
		b.Add("Result", phrase.Shorten(string(t.Result), 1000))
	}
	addFiles(b, t)
	addRemoval(b, run)
	if width > 0 {
		b.SplitHints(messageFields...)
		b.Rename(terminalLabels)
	}

	if len(t.Attempts) == 0 {
		return b.String()
	}

	text := b.String() + "\n" + formatAttempts(t, now).Within(width)
	if command := otherOutputCommand(t); command != "" {
		text += "\nOutput of " + otherAttemptText(t) + ": " + command + "\n"
	}
	return text
}

// addEnvironment adds the image and the setup of a task, if it has them.
func addEnvironment(b *render.Fields, t *api.TaskStatus) {
	b.Add("Image", t.Image)
	b.Add("Digest", t.ImageDigest)
	b.Add("Setup", t.Setup)
}

// formatAttempts returns a table of the attempts at a task.
func formatAttempts(t *api.TaskStatus, now time.Time) render.Table {
	list := render.Table{{"ATTEMPT", "WORKER", "STARTED", "TOOK", "ENDED WITH"}}
	for i := range t.Attempts {
		a := &t.Attempts[i]
		k := api.TaskStatus{
			State:      tasks.StateFailed,
			Reason:     a.Reason,
			ExitCode:   a.ExitCode,
			Signal:     a.Signal,
			Error:      a.Error,
			Cause:      a.Cause,
			StartedAt:  a.StartedAt,
			FinishedAt: a.FinishedAt,
		}
		ended := cmdmsg.Summary(outcome.CauseOf(&k))
		if a.Attempt == t.Attempt && a.FinishedAt == nil {
			k.State = tasks.StateRunning
			k.Phase = t.Phase
			ended = "-"
		} else if a.Reason == tasks.OK {
			ended = "exit 0"
		}

		list = append(list, []string{fmt.Sprint(a.Attempt), cmp.Or(a.Worker, "-"), cmp.Or(render.Time(a.StartedAt), "-"), runTime(&k, now), ended})
	}
	return list
}

// maxShown is the most tasks that a job's status lists. If the job has more, only running tasks are
// listed.
const maxShown = 20

// formatRun formats the status of a job with several tasks: its progress, the reasons for failures,
// and a table of tasks. saved contains the tasks that have checkpoints.
func formatRun(r *api.RunOverview, report *api.Report, saved []api.TaskStatus, usages render.Usages, conflict string, now time.Time, width int) string {
	b := &render.Fields{}
	b.Add(jobLabel(width), r.Run.String())
	b.Add("Retry of", render.If(!r.RetryOf.IsZero(), r.RetryOf.String()))
	if r.Retries != nil {
		b.Add("Retries", strings.Join(lists.Map(*r.Retries, tasks.ID.String), " "))
	}

	b.Add("Name", r.Name)
	b.Add("Key", r.Key)
	b.Add("Owner", r.Owner)
	b.Add("Command", r.Command)
	if len(r.Tasks) > 0 {
		addEnvironment(b, &r.Tasks[0])
	}
	b.Add("State", string(top.StateOf(&r.RunSummary)))
	b.Add("Tasks", taskTotals(&r.RunSummary, now))
	b.Add("Conflict", conflict)
	if i := slices.IndexFunc(r.Tasks, func(k api.TaskStatus) bool { return k.Notice != "" }); i >= 0 {
		b.Add("Notice", r.Tasks[i].Worker+": "+r.Tasks[i].Notice)
	}
	addHints(b, width, r.Tasks...)

	addSettings(b, &r.RunSummary)
	b.Add("Waits", r.Waits)
	for _, m := range r.Missing {
		b.Add("Missing", m.Text)
	}
	b.Add("Left out", r.LeftOut)
	addCheckpoints(b, r.Run, saved)
	if i := slices.IndexFunc(r.Tasks, func(k api.TaskStatus) bool { return outcome.WhyCancelled(&k) != "" }); i >= 0 {
		b.Add("Cancelled", outcome.WhyCancelled(&r.Tasks[i]))
	}
	b.Add("Cancelled", render.Prefixed("by ", cancellerOf(r.Tasks)))

	b.Add("Queued", render.Time(r.QueuedAt))
	b.Add("Started", render.Time(r.StartedAt))
	b.Add("Finished", render.Time(r.FinishedAt))
	if r.StartedAt != nil && r.FinishedAt != nil {
		b.Add("Took", durationText(r.FinishedAt.Sub(r.StartedAt.Time)))
	}
	addReport(b, report, true)
	addNoMemoryLimit(b, r.Tasks, usages)
	addRemoval(b, r)
	if width > 0 {
		b.SplitHints(messageFields...)
		b.Rename(terminalLabels)
	}
	text := b.String()

	failed := outcome.Summary{Of: "task", More: r.Failed + r.Lost, Total: r.Count}
	list := TaskTable{Now: now, Width: width, usages: usages}
	for i := range r.Tasks {
		k := &r.Tasks[i]
		if k.State == tasks.StateFailed || k.State == tasks.StateLost {
			failed.More--
			failed.AddTask(outcome.FailedTask(k), k.Worker, outcome.CauseAndLine(k), k)
		}
		if len(list.rows) < maxShown && (r.Count <= maxShown || k.State == tasks.StateRunning) {
			list.Task(k)
		}
	}

	if lines := failed.Lines(); len(lines) > 0 {
		text += "\n" + strings.Join(lines, "\n") + "\n"
	}
	if len(list.rows) > 0 {
		text += "\n" + list.String()
	}
	return text
}

// attemptText formats the number of t's current attempt. It returns "" if t has only had discarded
// attempts, which are listed in a table of their own.
func attemptText(t *api.TaskStatus) string {
	switch {
	case t.Attempt > 0:
		return fmt.Sprint(t.Attempt)
	case len(t.Attempts) > 0:
		return ""
	}
	return "not started yet"
}

// endText says how a task failed. In piped output (width 0) it keeps the leading word, such as
// "refused", because scripts may look for it.
func endText(t *api.TaskStatus, width int) string {
	if width > 0 || t.Reason == tasks.Timeout {
		return outcome.FailureText(t)
	}
	return outcome.TargetText(t)
}
