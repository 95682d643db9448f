package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// tempFiles implements master.TempFiles.
type tempFiles struct{ a *Agent }

func (f tempFiles) Missing(ctx context.Context, files []tasks.Content) ([]string, error) {
	return f.a.contents.Missing(ctx, files)
}

func (f tempFiles) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (master.Remaking, error) {
	state, err := withJobs(ctx, &f.a.queue, func(ctx context.Context) (api.Remaking, error) {
		return f.a.service.Remake(ctx, id, blobs, awaited)
	})
	return master.Remaking(state), keepAwaiting(err)
}
