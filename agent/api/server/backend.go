package server

import (
	"context"
	"encoding/json"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
)

// Backend is the agent behind the API.
type Backend interface {
	jobs.Backend
	Doctor
	Remover
	Streamer

	SetData(data json.RawMessage) error
	SetAvailable(available bool) error
	Drain(ctx context.Context) error // rejects new tasks, and waits for the running ones
	Join(ctx context.Context, addrs ...string) (joined int, err error)
	Invite(r api.InviteRequest) (api.Invitation, error)
	JoinInvited(code string, now bool) (pool string, err error)
	Leave(ctx context.Context) error // the agent's process ends afterwards

	Feed() *api.Feed // the events for GET /v1/events
	// SendEvent sends an event on the bus. If it returns an error, nothing was sent.
	SendEvent(ctx context.Context, r api.SendRequest) (api.Sent, error)
	// RequestEvent sends an event that asks for replies. It calls reply once for each node, never
	// concurrently, with the node's reply or the reason why there is none. If ctx ends, the nodes
	// that haven't replied get such a reason. If reply fails, it stops early and returns reply's
	// error. Any other error means that nothing was sent.
	RequestEvent(ctx context.Context, r api.SendRequest, reply func(api.Reply) error) error

	// Bench benchmarks the pool, and calls report with each measurement as soon as it is taken. If
	// ctx ends or report fails, it stops early and returns context.Cause(ctx) or report's error.
	Bench(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error
}

// Parts of Backend.
type (
	// Dropper removes contents as soon as a client no longer needs them.
	Dropper = jobs.Dropper
	// Pager lists tasks page by page, from the newest page to the oldest.
	Pager = jobs.Pager
	// Lister lists tasks and runs.
	Lister = jobs.Lister
	// Canceller stops tasks.
	Canceller = jobs.Canceller
	// Repeater keeps what was submitted for each run, so that it can be retried.
	Repeater = jobs.Repeater
	// Streamer accepts live standard input for tasks.
	Streamer interface {
		PutStream(ctx context.Context, name string, r io.Reader) error
	}
	// Remover removes a failed member from the lists of all nodes.
	Remover interface {
		// ForceLeave removes the member whose ID or name is node, and returns it. It can fail with
		// membership.ErrPresent, ErrAmbiguous or ErrUnknownMember.
		ForceLeave(node string) (api.Member, error)
	}
	// Doctor finds out why nodes do not see each other or get no work. An invalid address is an error.
	Doctor interface {
		Diagnose(ctx context.Context, addrs []string) (api.Diagnosis, error)
	}
)
