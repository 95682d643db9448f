package api

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/netip"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/tracker"
	"github.com/scagent/scagent/tasks"
)

// Types of package server, which documents them.
type (
	Backend   = server.Backend
	Codes     = server.Codes
	Directory = server.Directory
	Doctor    = server.Doctor
	Dropper   = server.Dropper
	Func      = server.Func
	Keeping   = server.Keeping
	Options   = server.Options
	Owners    = server.Owners
	Pager     = server.Pager
	Peers     = server.Peers
	Remover   = server.Remover
	Repeater  = server.Repeater
	Streamer  = server.Streamer
)

// Constants of package server, which documents them.
const (
	AskerHeader = server.AskerHeader
	OwnedRuns   = server.OwnedRuns
	OwnedTasks  = server.OwnedTasks
	PoolPrefix  = server.PoolPrefix
)

// FactsOf calls [server.FactsOf].
func FactsOf(m *membership.Member) json.RawMessage {
	return server.FactsOf(m)
}

// HostOf calls [server.HostOf].
func HostOf(m *membership.Member) tracker.Host {
	return server.HostOf(m)
}

// Hosts calls [server.Hosts].
func Hosts(bound netip.AddrPort) []string {
	return server.Hosts(bound)
}

// Listen calls [server.Listen].
func Listen(ctx context.Context, network, addr string, conns int) (net.Listener, error) {
	return server.Listen(ctx, network, addr, conns)
}

// ListenTCP calls [server.ListenTCP].
func ListenTCP(ctx context.Context, addr netip.AddrPort) (net.Listener, error) {
	return server.ListenTCP(ctx, addr)
}

// NewGate calls [server.NewGate].
func NewGate(next http.Handler, o Options) http.Handler {
	return server.NewGate(next, o)
}

// NewHandler calls [server.NewHandler].
func NewHandler(b Backend, o Options) http.Handler {
	return server.NewHandler(b, o)
}

// NewTaskHandler calls [server.NewTaskHandler].
func NewTaskHandler(b Backend) http.Handler {
	return server.NewTaskHandler(b)
}

// OwnersOf calls [server.OwnersOf].
func OwnersOf(members []membership.Member, id tasks.ID) (owners []string, known bool) {
	return server.OwnersOf(members, id)
}

// PoolOf calls [server.PoolOf].
func PoolOf(members []membership.Member) (pool membership.Member, kept bool) {
	return server.PoolOf(members)
}
