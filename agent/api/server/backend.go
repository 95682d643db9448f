package server

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/stream"
)

// Backend is the agent behind the API.
type Backend interface {
	jobs.Backend
	jobs.Keeping

	// Requests and their callers.

	// Ready reports whether the agent is up.
	Ready() bool
	// OwnerName returns the USER@HOST that owns the jobs of a local user. user is "" if unknown.
	OwnerName(user string) string
	// FirstHost returns the value of tasks.Options.FirstHost for local users: this host's original
	// name, if it has been renamed.
	FirstHost() string
	// CountRefusal is called, possibly concurrently, for each local request that fails the token or
	// origin checks, or sends an invalid code.
	CountRefusal()

	// Jobs, wherever they are stored.

	// Elsewhere answers requests about tasks and runs that were submitted to another agent, and
	// reports whether it did. If it returns an error, it has written nothing.
	Elsewhere(w http.ResponseWriter, r *http.Request, id tasks.ID) (answered bool, err error)
	// Owners returns the Owners that forwards detached jobs to the keepers. If it returns nil, all
	// jobs stay with this agent.
	Owners() *Owners
	// Layers returns the store that caches image layers and large inputs. If it returns nil, they
	// are stored as ordinary blobs.
	Layers() *blob.Store
	// PutStream copies r to the standard input of the tasks that read the named stream.
	PutStream(ctx context.Context, name string, r io.Reader) error
	// Streams returns the store of those streams.
	Streams() (*stream.Store, error)
	// ServeSession serves an exec or forward request, and returns when the session ends. If it
	// returns an error, it has written nothing.
	ServeSession(w http.ResponseWriter, r *http.Request, id tasks.ID, req api.SessionRequest) error
	JobUsage(ctx context.Context, id tasks.ID) ([]api.TaskUsage, error)
	PoolJobs(ctx context.Context) (api.PoolJobs, error)
	Reservations(ctx context.Context, member string) ([]tasks.ResourceUse, error)

	// This host.

	TasksHere(ctx context.Context) ([]api.HostTask, error)
	SetData(data json.RawMessage) error
	ChangeData(change api.DataChange) error
	ChangeAvailability(r api.AvailableRequest) (api.Availability, error)
	Drain(ctx context.Context) error // rejects new tasks, and waits for the running ones
	Leave(ctx context.Context) error // the agent's process ends afterwards
	WriteBackup(w io.Writer) error

	// The pool and its members.

	Join(ctx context.Context, addrs ...string) (joined int, err error)
	JoinInvited(code string, now bool) (pool string, err error)
	Invite(r api.InviteRequest) (api.Invitation, error)
	Invitations() ([]api.OpenInvitation, error)
	WithdrawInvitation(id string) (api.OpenInvitation, error)
	// AwaitFigures refreshes the members' busy slots and load.
	AwaitFigures(ctx context.Context)
	// FollowFigures keeps the members' busy slots and load up to date until stop is called.
	FollowFigures() (stop func())
	ChangeHosts(ctx context.Context, r api.HostsRequest) ([]api.HostOutcome, error)
	Caches(ctx context.Context, r api.CacheRequest) ([]api.HostCache, error)
	// RemoveHosts shuts hosts out of the pool.
	RemoveHosts(ctx context.Context, r api.RemoveRequest) (api.Removal, error)
	// ForceLeave removes the failed member whose ID or name is node from the lists of all nodes, and
	// returns it. It can fail with membership.ErrPresent, ErrAmbiguous or ErrUnknownMember.
	ForceLeave(node string) (api.Member, error)
	// Diagnose finds out why nodes don't see each other or get no work. An invalid address is an
	// error.
	Diagnose(ctx context.Context, addrs []string) (api.Diagnosis, error)
	// Bench benchmarks the pool, and calls report with each measurement as soon as it is taken. If
	// ctx ends or report fails, it stops early and returns context.Cause(ctx) or report's error.
	Bench(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error

	// Events.

	Feed() *api.Feed // the events for GET /v1/events
	// SendEvent sends an event on the bus. If it returns an error, nothing was sent.
	SendEvent(ctx context.Context, r api.SendRequest) (api.Sent, error)
	// RequestEvent sends an event that asks for replies. It calls reply once for each node, never
	// concurrently, with the node's reply or the reason why there is none. If ctx ends, the nodes
	// that haven't replied get such a reason. If reply fails, it stops early and returns reply's
	// error. Any other error means that nothing was sent.
	RequestEvent(ctx context.Context, r api.SendRequest, reply func(api.Reply) error) error
}

// Lister is the result of Backend.View. It has a name here because a Backend outside the agent
// directory can't import package jobs.
type Lister = jobs.Lister
