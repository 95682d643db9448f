package jobs

import (
	"context"
	"io"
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

	cache.Cache.NoteVersion(*version)
	cache.Cache.EndUploads(version.Inputs)
	cache.Cache.DropSuperseded(*version)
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

	request := blob.Request{Name: hash, Size: blob.UnknownSize, OnlyIfSimilar: true}
	request.From = func(name string, _ bool) blob.Route {
		return blob.Route{URL: "http://" + pool.ID + content.Path + name, Transport: o.Pool.Transport}
	}
	request.Kin = blob.Kin{Family: blob.OwnFamily, OnAnyLink: true}
	if isTree := name == "."; !isTree {
		request.Kin.Name = name
	}

	f, err := o.Blobs.Fetch(ctx, request)
	if err != nil {
		return nil
	}
	return f
}
