package apitest

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/leftover"
	"github.com/scagent/scagent/tasks/store/stream"
)

// This file has the methods with which a Backend acts as a lone agent without further services. To
// replace one, a test embeds the Backend in a type of its own.

// errNotServed is the answer of the routes that a Backend doesn't implement.
var errNotServed = &api.Error{Code: api.CodeNotFound, Message: "the test's agent doesn't serve this route", Status: http.StatusNotFound, UnknownRoute: true}

// Ready returns true.
func (*Backend) Ready() bool { return true }

// OwnerName returns no name.
func (*Backend) OwnerName(string) string { return "" }

// FirstHost returns no name.
func (*Backend) FirstHost() string { return "" }

// CountRefusal does nothing.
func (*Backend) CountRefusal() {}

// AwaitFigures does nothing.
func (*Backend) AwaitFigures(context.Context) {}

// FollowFigures does nothing.
func (*Backend) FollowFigures() (stop func()) { return func() {} }

// Owners returns nil.
func (*Backend) Owners() *server.Owners { return nil }

// Streams fails.
func (*Backend) Streams() (*stream.Store, error) { return nil, errNotServed }

// Layers returns nil.
func (*Backend) Layers() *blob.Store { return nil }

// PackSize knows no pack.
func (*Backend) PackSize(string) int64 { return 0 }

// TokenHosts returns no host.
func (*Backend) TokenHosts(context.Context) map[string]bool { return nil }

// Keepers returns no keeper.
func (*Backend) Keepers(context.Context) api.Keepers { return api.Keepers{Keepers: []api.Keeper{}} }

// Elsewhere relays nothing.
func (*Backend) Elsewhere(http.ResponseWriter, *http.Request, tasks.ID) (bool, error) {
	return false, nil
}

// OpenTemp fails.
func (*Backend) OpenTemp(context.Context, *tasks.Content) (io.ReadSeekCloser, error) {
	return nil, errors.ErrUnsupported
}

// OpenTempTree fails.
func (*Backend) OpenTempTree(context.Context, string, []string) (io.ReadCloser, error) {
	return nil, errors.ErrUnsupported
}

// UnprotectLeftovers does nothing.
func (*Backend) UnprotectLeftovers(context.Context, string, leftover.Set) {}

// Keep fails.
func (*Backend) Keep(context.Context, api.KeepRequest) error { return errNotServed }

// ChangeData fails.
func (*Backend) ChangeData(api.DataChange) error { return errNotServed }

// WriteBackup fails.
func (*Backend) WriteBackup(io.Writer) error { return errNotServed }

// ServeSession fails.
func (*Backend) ServeSession(http.ResponseWriter, *http.Request, tasks.ID, api.SessionRequest) error {
	return errNotServed
}

// JobUsage fails.
func (*Backend) JobUsage(context.Context, tasks.ID) ([]api.TaskUsage, error) {
	return nil, errNotServed
}

// Reservations fails.
func (*Backend) Reservations(context.Context, string) ([]tasks.ResourceUse, error) {
	return nil, errNotServed
}

// PoolJobs fails.
func (*Backend) PoolJobs(context.Context) (api.PoolJobs, error) { return api.PoolJobs{}, errNotServed }

// TasksHere fails.
func (*Backend) TasksHere(context.Context) ([]api.HostTask, error) { return nil, errNotServed }

// Invitations fails.
func (*Backend) Invitations() ([]api.OpenInvitation, error) { return nil, errNotServed }

// WithdrawInvitation fails.
func (*Backend) WithdrawInvitation(string) (api.OpenInvitation, error) {
	return api.OpenInvitation{}, errNotServed
}

// ChangeHosts fails.
func (*Backend) ChangeHosts(context.Context, api.HostsRequest) ([]api.HostOutcome, error) {
	return nil, errNotServed
}

// Caches fails.
func (*Backend) Caches(context.Context, api.CacheRequest) ([]api.HostCache, error) {
	return nil, errNotServed
}

// RemoveHosts fails.
func (*Backend) RemoveHosts(context.Context, api.RemoveRequest) (api.Removal, error) {
	return api.Removal{}, errNotServed
}
