package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/stream"
)

// backend is the agent as the HTTP server and the job service see it. Methods that only they need
// belong here, so that they don't become part of the Go API of Agent.
type backend struct{ *Agent }

var _ server.Backend = backend{}

// FirstHost implements server.Backend.
func (b backend) FirstHost() string { return b.queue.firstHost }

// CountRefusal implements server.Backend.
func (b backend) CountRefusal() { b.parts.APIRefused.Add(1) }

// AwaitFigures implements server.Backend.
func (b backend) AwaitFigures(ctx context.Context) { b.awaitFigures(ctx) }

// FollowFigures implements server.Backend.
func (b backend) FollowFigures() (stop func()) { return b.figures.follow() }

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

// Layers returns the store for image layers, or nil if the agent isn't running.
func (b backend) Layers() *blob.Store {
	if b.running() != nil {
		return nil
	}
	return b.contents.Blobs
}

// apiOptions returns the options for serving the local API on the agent's socket.
func (a *Agent) apiOptions() server.Options {
	return server.Options{
		Temporary:    a.cfg.Temporary,
		Metrics:      metricsHandler(&a.parts, a.Ready),
		ResolveImage: a.cfg.ResolveImage,
	}
}

// Streams serves /v1/streams/{name}/progress.
func (b backend) Streams() (*stream.Store, error) {
	if err := b.maySubmit(); err != nil {
		return nil, err
	}
	return b.contents.Streams, nil
}
