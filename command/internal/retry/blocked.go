package retry

import (
	"context"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// blockedSearchLimit is how many of the newest jobs are searched for jobs that were cancelled
// because of a retried one.
const blockedSearchLimit = 2000

// noteBlockedJobs warns about jobs that were cancelled because they depend on the retried jobs,
// directly or indirectly.
func (r *retrier) noteBlockedJobs(ctx context.Context, rounds []retried) {
	jobs, _ := r.client.Runs(ctx, blockedSearchLimit) // an error doesn't matter, since the retries have started

	causes := map[tasks.ID]bool{} // by the ID of each job's first run
	for i := range rounds {
		causes[firstRunOf(&rounds[i].job.RunSummary)] = true
	}

	var short, whole []string
	firstRuns := map[tasks.ID]tasks.ID{}
	for i := range jobs { // the oldest first, so each job follows its causes
		job := &jobs[i]
		if job.BlockedBy == nil {
			continue
		}
		isCause := func(id tasks.ID) bool { return causes[r.firstRun(ctx, id, firstRuns)] }
		if !slices.ContainsFunc(*job.BlockedBy, isCause) {
			continue
		}

		causes[job.Run] = true
		short = append(short, listedID(job).Short())
		whole = append(whole, listedID(job).String())
	}

	if len(whole) > 0 {
		r.env.Warn("%s %s cancelled because of this job; hint: rerun %s with: scagent retry %s", strings.Join(short, ", "),
			phrase.Plural(len(whole), "was", "were"), phrase.Plural(len(whole), "it", "them"), strings.Join(whole, " "))
	}
}

// firstRun returns the ID of the original submission of the job that id belongs to, or the zero ID
// if it is unknown. known caches the results.
func (r *retrier) firstRun(ctx context.Context, id tasks.ID, known map[tasks.ID]tasks.ID) tasks.ID {
	first, ok := known[id]
	if !ok {
		job, _ := r.client.Run(ctx, id)
		first = firstRunOf(&job.RunSummary)
		known[id] = first
	}
	return first
}

// listedID returns the id that submit or map has printed for a job.
func listedID(job *api.RunSummary) tasks.ID {
	if job.Task != nil && !job.Several {
		return job.Task.ID
	}
	return job.Run
}
