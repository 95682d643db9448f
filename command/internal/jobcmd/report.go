package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// reportOf fetches the report on a finished job or a schedule. For any other job, it returns the
// zero Report. run is the overview for id.
func reportOf(ctx context.Context, cl *client.Client, id tasks.ID, run *api.RunOverview) (report api.Report) {
	if run.FinishedAt != nil || run.Schedule != nil {
		report, _ = cl.Report(ctx, id) // the status is useful without it
	}
	return report
}

// showFailedRunsAsListed gives each failed run of a schedule the ID under which scagent tasks lists it.
func showFailedRunsAsListed(ctx context.Context, cl *client.Client, r *api.Report) {
	for i, f := range r.Failures {
		if f.Run.IsZero() {
			continue
		}
		if run, err := cl.Run(ctx, f.Run); err == nil { // the agent may have removed it
			r.Failures[i].Run = run.ShownID()
		}
	}
}

// addReport adds the status fields from a job's report: a schedule's failed runs, where the time
// went, and the peak memory.
func addReport(b *render.Fields, r *api.Report, several bool) {
	for _, f := range r.Failures {
		id := render.If(!f.Run.IsZero(), f.Run.Short()+" ")
		b.Add("Failed run", fmt.Sprintf("%sat %s%s: %s", id, render.Time(api.TimeOf(f.At)), render.Prefixed(" on ", f.Host), f.Reason))
	}

	if r.OnlyLast {
		b.Add("Measured", fmt.Sprintf("only the last %d tasks (use -joblog to record every task's time)", r.Measured))
	}

	ofSample := render.If(r.Sampled, " (in a sample)")
	if several && r.Reused > 0 {
		b.Add("Reused", fmt.Sprint(r.Reused, ofSample))
	}
	if several {
		addSlowest(b, r, ofSample)
	}

	if r.Measured > 0 {
		b.Add("Time spent", timeSpentText(r.Mean)+render.If(several, ", on average"+ofSample))
	}
	if t := r.Largest; t != nil {
		peak := peakText(t) + render.If(several, ", for "+taskText(t))
		b.Add("Peak", peak+" ("+needText(t.PeakMemoryBytes, r.NeedMemoryBytes)+")")
	}
}

// maxSlowestShown is how many of the slowest tasks and hosts "scagent status" lists.
const maxSlowestShown = 3

func addSlowest(b *render.Fields, r *api.Report, ofSample string) {
	if r.Measured > 1 && len(r.Slowest) > 0 {
		b.Add("Task time", fmt.Sprintf("median %s%s, longest %s", runTimeText(r.MedianSeconds), ofSample, runTimeText(r.Slowest[0].Seconds)))
	}

	for _, t := range r.Slowest[:min(len(r.Slowest), maxSlowestShown)] {
		b.Add("Slowest", runTimeText(t.Seconds)+" for "+taskText(&t))
	}

	var hosts []string
	for _, h := range r.Hosts[:min(len(r.Hosts), maxSlowestShown)] {
		hosts = append(hosts, fmt.Sprintf("%s %s (%d %s)", h.Worker, runTimeText(h.MedianSeconds), h.Tasks, phrase.Plural(h.Tasks, "task", "tasks")))
	}
	if len(hosts) > 1 {
		b.Add("By host", "median times on the slowest hosts"+ofSample+": "+strings.Join(hosts, ", "))
	}
}

func peakText(t *api.TaskReport) string {
	size := humanize.IBytes(uint64(t.PeakMemoryBytes))
	if t.PeakIsSum {
		return size + " in all processes"
	}
	return size + " in the largest process"
}

func taskText(t *api.TaskReport) string {
	return cmp.Or(render.Prefixed("input ", t.Input), "task "+t.ID.Short()) + " on " + t.Worker
}

func timeSpentText(s api.TimeSpent) string {
	return fmt.Sprintf("waiting %s, fetching %s, setup %s, running %s",
		runTimeText(s.WaitingSeconds), runTimeText(s.FetchingSeconds), runTimeText(s.SetupSeconds), runTimeText(s.RunningSeconds))
}

func runTimeText(seconds float64) string {
	return durationText(time.Duration(seconds * float64(time.Second)))
}

// needText describes peak memory use relative to need, the memory requested with -need, which is 0
// if none was.
func needText(peak, need int64) string {
	if need == 0 {
		return "no -need memory was set"
	}
	return fmt.Sprintf("%.0f%% of the %s requested with -need", 100*float64(peak)/float64(need), humanize.IBytes(uint64(need)))
}
