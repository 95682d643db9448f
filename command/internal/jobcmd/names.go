package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// lastJob is the operand that refers to the user's newest job. No ID can end in this word.
const lastJob = "last"

// These limits keep the search in all owners' jobs quick, since it only improves a message.
const (
	maxRunsForNotice = 1000
	noticeTimeout    = 3 * time.Second
)

// findName returns the ID of the user's job with the name word, or of their newest job for "last".
// It returns the zero ID if there is none.
func (f *finder) findName(ctx context.Context, word string) (tasks.ID, error) {
	named, err := f.jobsNamed(ctx, word)
	if err != nil || len(named) == 0 {
		return tasks.ID{}, err
	}

	chosen, err := f.choose(word, named)
	if err != nil {
		return tasks.ID{}, err
	}
	if chosen.Removed != nil {
		return tasks.ID{}, removedError(word, chosen.Removed)
	}

	isElsewhere := func(j api.NamedJob) bool { return j.Directory != "" && j.Directory != chosen.Directory }
	if word != lastJob && slices.ContainsFunc(named, isElsewhere) {
		dir := cmp.Or(printable.Text(chosen.Directory), "an unknown directory")
		f.e.Warn("jobs from several directories are named %q; note: using job %s, submitted from %s", word, chosen.ID.Short(), dir)
	}
	return chosen.ID, nil
}

func removedError(word string, removal *tasks.Removal) error {
	job := fmt.Sprintf("your newest job named %q", word)
	if word == lastJob {
		job = "your last job"
	}

	text := fmt.Sprintf("%s was removed %s; hint: for an older job, find its ID with: scagent tasks", job, removal)
	return &api.Error{Code: api.CodeUnknownTask, Status: http.StatusNotFound, Message: text}
}

// choose picks one of the jobs in named, according to f.purpose.
func (f *finder) choose(word string, named []api.NamedJob) (api.NamedJob, error) {
	open := slices.DeleteFunc(slices.Clone(named), func(j api.NamedJob) bool { return !j.Open })
	switch {
	case f.purpose == ToRead, word == lastJob, len(open) == 0:
		return named[len(named)-1], nil
	case len(open) == 1:
		return open[0], nil
	}

	choices := lists.Map(open, func(j api.NamedJob) string { return j.ID.String() })
	return api.NamedJob{}, &api.Error{
		Code:    api.CodeSeveralIDs,
		Status:  http.StatusConflict,
		Message: fmt.Sprintf("several unfinished jobs are named %q; hint: use one of their IDs (oldest first): %s", word, strings.Join(choices, ", ")),
	}
}

// jobsNamed returns the user's jobs that word can refer to, oldest first. The list includes at
// least the newest of them and all unfinished ones. For a schedule, it includes the schedule itself
// rather than its runs.
func (f *finder) jobsNamed(ctx context.Context, word string) ([]api.NamedJob, error) {
	mine, err := onlyMine(ctx, f.cl)
	if err != nil {
		return nil, err
	}

	incomplete := false
	named, err := mine.OnIncomplete(func() { incomplete = true }).Named(ctx, render.If(word != lastJob, word))
	if incomplete {
		return nil, fmt.Errorf("can't look up job %q: the keepers didn't respond; hint: use the job's ID, or check the keepers with: scagent keep", word)
	}
	return named, err
}

// noteHiddenName warns if word, which has matched the end of id, is also the name of one of the
// user's jobs.
func (f *finder) noteHiddenName(ctx context.Context, word string, id tasks.ID) {
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()

	if len(f.listedAs(ctx, word)) == 0 {
		return
	}

	if named, _ := f.jobsNamed(ctx, word); len(named) > 0 {
		f.e.Warn("%q matches the ID %s, which takes precedence over names; hint: for your job with that name, use the ID %s", word, id, named[len(named)-1].ID)
	}
}

// listedAs returns the recent jobs that scagent tasks lists under a name, whoever owns them.
func (f *finder) listedAs(ctx context.Context, name string) []api.RunSummary {
	if !f.hasListed {
		f.recent, _ = f.cl.Runs(ctx, maxRunsForNotice) // only needed for messages
		f.hasListed = true
	}
	return slices.DeleteFunc(slices.Clone(f.recent), func(r api.RunSummary) bool { return r.Name != name })
}

// explainForeignName is called if none of the user's jobs has the name word. It returns a message
// with the ID of the newest other job that has it, or "" if there is none.
func (f *finder) explainForeignName(ctx context.Context, word string) string {
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()

	listed := f.listedAs(ctx, word)
	if len(listed) == 0 {
		return ""
	}

	newest := slices.MaxFunc(listed, func(a, b api.RunSummary) int { return a.Run.CompareAge(b.Run) })
	owner := render.Prefixed(" of ", printable.Text(newest.Owner))
	return fmt.Sprintf("%q is the name of a job%s, but names only find the jobs that you submitted on this host; hint: use its ID: %s", word, owner, newest.Run)
}
