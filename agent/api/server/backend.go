package server

import (
	"context"
	"encoding/json"
	"io"

	"github.com/scagent/scagent/agent/api/schema"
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
	Invite(r schema.InviteRequest) (schema.Invitation, error)
	JoinInvited(code string, now bool) (pool string, err error)
	Leave(ctx context.Context) error // the agent's process ends afterwards

	Feed() *schema.Feed // of events
	// SendEvent sends an event on the bus. After an error nothing was sent.
	SendEvent(ctx context.Context, r schema.SendRequest) (schema.Sent, error)
	// RequestEvent sends an event that asks for replies. It calls reply for each node, one at
	// a time, with the reply or the reason why there is none. It ends early with the cause of
	// ctx, or the error of reply. After any other error nothing was sent.
	RequestEvent(ctx context.Context, r schema.SendRequest, reply func(schema.Reply) error) error

	// Bench measures the pool and reports each figure as soon as it is measured. It ends
	// early with the cause of ctx, or the error of report.
	Bench(ctx context.Context, r schema.BenchRequest, report func(schema.Figure) error) error
}

// Parts of Backend.
type (
	// Dropper removes contents as soon as a client no longer needs them.
	Dropper = jobs.Dropper
	// Pager lists tasks from the newest to the oldest.
	Pager = jobs.Pager
	// Lister lists tasks and runs.
	Lister = jobs.Lister
	// Canceller stops tasks.
	Canceller = jobs.Canceller
	// Repeater keeps the submissions of its runs.
	Repeater = jobs.Repeater
	// Streamer accepts live standard input for tasks.
	Streamer interface {
		PutStream(ctx context.Context, name string, r io.Reader) error
	}
	// Remover removes a failed member from the lists of all nodes.
	Remover interface {
		// ForceLeave returns the removed member. node is its id or its name. Errors are
		// membership.ErrPresent, ErrAmbiguous and ErrUnknownMember.
		ForceLeave(node string) (schema.Member, error)
	}
	// Doctor finds out why nodes do not see each other or get no work. An invalid address is an error.
	Doctor interface {
		Diagnose(ctx context.Context, addrs []string) (schema.Diagnosis, error)
	}
)
