package sender

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/tree"
)

// uploadRenewal is how often uploads are renewed. It is well below the 10 minutes for which an
// agent keeps an upload that no task refers to.
const uploadRenewal = 3 * time.Minute

// supplyEarlierFiles uploads local copies of the results that -in ID:PATTERN needs, if the agent no
// longer has them. The new job picks them up as soon as it is accepted, and reports any that are
// still missing.
func supplyEarlierFiles(ctx context.Context, e *cmdutil.Env, o *jobflags.Job, c *client.Client) error {
	var files []delivery.PresentFile
	for id, patterns := range o.PatternsByJob() {
		files = append(files, presentResults(ctx, e, c, id, patterns)...)
	}
	if len(files) == 0 {
		return nil
	}

	stop := cmdutil.Background(ctx, func(ctx context.Context) { renewUploads(ctx, c, files) })
	defer stop()

	err := uploadAllOrNone(ctx, c, files)
	if err != nil && o.RunOptions.Reuse && ctx.Err() == nil {
		e.Warn("%v; note: tasks that need this file will fail unless they are reused", err)
		return nil
	}
	return err
}

func uploadAllOrNone(ctx context.Context, c *client.Client, files []delivery.PresentFile) error {
	var uploaded []string
	for _, f := range files {
		if err := f.Upload(ctx, c); err != nil {
			transfer.DropBlobs(c, uploaded)
			return fmt.Errorf("-in: the agent no longer has the result %s, and your copy can't be uploaded: %w", printable.Text(f.Path), err)
		}
		uploaded = append(uploaded, f.Blob)
	}
	return nil
}

func renewUploads(ctx context.Context, c *client.Client, files []delivery.PresentFile) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(uploadRenewal):
		}

		for _, f := range files {
			if _, err := c.PutBlobAgain(ctx, f.Blob); err != nil { // this file hasn't been uploaded yet
				break
			}
		}
	}
}

// presentResults returns the local copies of a job's result files, if the job belongs to this user
// and the agent has removed its files.
func presentResults(ctx context.Context, e *cmdutil.Env, c *client.Client, id tasks.ID, patterns []string) (files []delivery.PresentFile) {
	if job, err := c.Run(ctx, id); err != nil || job.Removed == nil {
		return nil
	}

	info, err := c.Info(ctx)
	if err != nil {
		return nil
	}
	results, err := c.Results(ctx, id)
	if err != nil {
		return nil
	}
	defer results.Close()

	job := results.Submitted()
	known := sums.Open(cacheFile(e, "sums"))
	for {
		event, err := results.Next()
		if err != nil {
			return files
		}

		t := event.Result
		if t == nil || !api.IdentityOf(&info).Owns(t.Owner, job.From) {
			continue
		}

		if api.HasReuse(t) && t.State == tasks.StateDone { // without -reuse, the agent needs all of the job's files
			t.Outputs = slices.DeleteFunc(t.Outputs, func(f api.OutputStatus) bool { return !mayTake(patterns, f.FullName(), event.Index) })
		}
		files = append(files, delivery.FindPresent(&job, &event, known.Of)...)
	}
}

// mayTake reports whether a pattern matches a file, also in the numbered directory of its task.
func mayTake(patterns []string, name string, index int) bool {
	numbered := strconv.Itoa(index+1) + "/" + name
	return slices.ContainsFunc(patterns, func(p string) bool { return p == "*" || tree.Matches(p, name) || tree.Matches(p, numbered) })
}
