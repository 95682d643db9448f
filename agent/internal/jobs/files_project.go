package jobs

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
)

// dropOldVersions removes the earlier versions of t's project from this agent's cache, once the
// keepers have accepted t. They have their own copies, and this agent's master never sees the job.
func (svc *Service) dropOldVersions(t *tasks.Task) {
	cache := svc.cfg.Layers()
	version := project.VersionOf(t, time.Now())
	if cache == nil || version == nil {
		return
	}

	cache.NoteVersion(*version)
	cache.EndUploads(version.Inputs)
	cache.DropSuperseded(*version)
}

// OpenKeptResult downloads and opens the output called name of a project job that the keepers
// manage. It transfers only the files that this agent doesn't already have from projects that it
// has uploaded. If it returns nil, the caller must use OpenFile instead.
func (svc *Service) OpenKeptResult(ctx context.Context, task tasks.ID, hash, name string) io.ReadSeekCloser {
	o := svc.cfg.Owners()
	if o == nil || o.Blobs == nil || o.Keeping == nil {
		return nil
	}

	pool, _ := o.poolOf(o.Members())
	if pool.ID == "" || pool.ID == o.Self || !o.poolOwns(task) {
		return nil
	}

	ctx, cancel := o.WhilePresent(ctx, pool.ID)
	defer cancel()

	client := &http.Client{Transport: o.Pool.Transport}
	kin := blob.Kin{Family: blob.OwnFamily, Name: name}
	if isTree := name == "."; isTree {
		kin.Name = ""
	}
	if err := o.Blobs.Complete(ctx, client, "http://"+pool.ID+content.Path+hash, hash, kin); err != nil {
		return nil
	}

	f, _, err := o.Blobs.Get(hash)
	if err != nil {
		return nil
	}
	return f
}
