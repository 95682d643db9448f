package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/ownership"
	"github.com/scagent/scagent/tasks/store/blob"
)

// backend is the agent as the local API sees it. Methods that only the API needs belong here, so that they do not
// become part of the Go API of Agent.
type backend struct{ *Agent }

var (
	_ server.Backend    = backend{}
	_ server.Extensions = backend{}
)

// Submit is like Agent.Submit, but also accepts a job with Options.Limits.
func (b backend) Submit(ctx context.Context, s tasks.Submission) (*master.Run, error) {
	return b.submit(ctx, s)
}

// SubmitFollowed is like Agent.SubmitFollowed, but also accepts a job with Options.Limits.
func (b backend) SubmitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error) {
	return b.submitFollowed(ctx, s)
}

// APIBatch is like Agent.OpenBatchFollowed, but also accepts a job with Options.Limits.
func (b backend) APIBatch(target tasks.Target, options tasks.Options, limit int) (api.Batch, *master.Follower, error) {
	return b.openBatchFollowed(target, options, limit)
}

// Invitations serves GET /v1/invitations.
func (b backend) Invitations() ([]api.OpenInvitation, error) {
	if err := b.running(); err != nil {
		return nil, err
	}
	return b.invitations.List()
}

// WithdrawInvitation serves DELETE /v1/invitations/{id}.
func (b backend) WithdrawInvitation(id string) (api.OpenInvitation, error) {
	if err := b.running(); err != nil {
		return api.OpenInvitation{}, err
	}
	return b.invitations.Withdraw(id)
}

// PackSize returns the size of a blob without reading it, or 0 if the blob isn't available.
func (b backend) PackSize(hash string) int64 {
	if store := b.layerCache(); store != nil {
		return store.SizeOf(hash)
	}
	return 0
}

// layerCache returns the store for image layers, or nil if the agent isn't running.
func (a *Agent) layerCache() *blob.Store {
	if a.running() != nil {
		return nil
	}
	return a.contents.Blobs
}

// apiOptions returns the options for serving the local API on the agent's socket.
func (a *Agent) apiOptions() server.Options {
	return server.Options{
		Ready:     a.Ready,
		Temporary: a.cfg.Temporary,
		Metrics:   metricsHandler(&a.parts, a.Ready),
		Elsewhere: a.elsewhere,
		Keeping:   a,
		Owners:    a.runningOwners,
		Session:   a.serveClientSession,
		Remove:    a.remove,
		Caches:    a.cachesOfHosts,
		Backup:    a.writeBackup,
		OwnerName: a.ownerName,
		FirstHost: func() string { return a.queue.firstHost },
		Refused:   func() { a.parts.APIRefused.Add(1) },

		ChangeData:  a.ChangeData,
		ChangeHosts: a.changeHosts,

		AwaitFigures:  a.awaitFigures,
		FollowFigures: a.figures.follow,
		Usage:         a.usageOfJob,
		PoolJobs:      a.jobsOfPool,

		Layers:       a.layerCache,
		ResolveImage: a.cfg.ResolveImage,
	}
}

// Named implements jobs.Extensions.
func (b backend) Named(name string, owner ownership.Identity) []master.NamedJob {
	return b.master.Named(name, owner)
}

// ChangeLimit lets the job service change a limit in all jobs of an owner.
func (b backend) ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (int, error) {
	return b.master.ChangeLimit(ctx, owner, limit)
}

// Removal implements jobs.Extensions.
func (b backend) Removal(run tasks.ID) *tasks.Removal { return b.master.Removal(run) }

// Storage implements jobs.Extensions.
func (b backend) Storage() master.Storage { return b.master.Storage() }
