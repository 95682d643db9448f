package agent

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/internal/caches"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/fleet"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/agent/internal/mounts"
	"github.com/scagent/scagent/agent/internal/pooljobs"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/removal"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/agent/internal/reservations"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/internal/session"
	"github.com/scagent/scagent/agent/internal/usage"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/tracker"
)

// publicServer returns the server of the agent's port, with everything that other hosts can request.
func (a *Agent) publicServer() *http.Server {
	s := &a.public
	s.Access = a.access

	// Files, documents and events.
	s.Handle(content.Path, reach.Members, a.transfers.counted(a.contents))
	s.Handle("POST "+content.PinsPath, reach.Submitters, a.contents.ServePins)
	s.Handle(content.OffersPath+"{name}", reach.Submitters, a.contents.ServeOffer)
	s.Handle("GET "+doctor.NodePath, reach.Members, a.copies.serveProcess)
	s.Handle("POST "+reach.ProbePath, reach.Members, a.conns.ServeProbe)
	s.Handle("/scagent/v1/document/", reach.Members, a.pool.DocumentHandler().ServeHTTP)
	s.Handle(bus.Path, reach.Members, a.bus.Handler(a.conns.Proven).ServeHTTP)

	// Jobs stored on this node, and replication between keepers.
	switch {
	case a.term != nil:
		s.Handle(server.PoolPrefix, reach.Submitters, a.owners.PoolHandler(backend{a}, a.contents.Blobs).ServeHTTP)
	case a.siblingsOfHost != nil || a.cfg.Program != "":
		takesJobs := a.owners.PoolHandler(backend{a}, a.contents.Blobs)
		s.Handle(server.PoolPrefix, reach.Submitters, a.routeByProgram(takesJobs, a.owners.Handler(backend{a})))
	default:
		owned := a.owners.Handler(backend{a}).ServeHTTP
		s.Handle(server.OwnedTasks, reach.Submitters, owned)
		s.Handle(server.OwnedRuns, reach.Submitters, owned)
	}
	s.Handle("GET "+argumentPath+"{id}", reach.Submitters, server.Func(a.serveArgument).ServeHTTP)
	if a.keeper != nil {
		s.Handle(keeper.Path, reach.Submitters, a.keeper.Handler().ServeHTTP)

		serveTicket := (*jobs.Owners)(a.owners).ServeTicket
		s.Handle("PUT "+jobs.UploadPath+"{ticket}", reach.Submitters, serveTicket)
		s.Handle("DELETE "+jobs.UploadPath+"{ticket}", reach.Submitters, serveTicket)
	}

	// The keys and schedules of a program's replicas.
	s.Handle("POST "+replicas.Path, reach.Submitters, a.serveReplica)

	// Commands inside the tasks of this worker, and their ports.
	s.Handle("POST "+session.Path, reach.Submitters, server.Func(a.serveNodeSession).ServeHTTP)

	// The processor time and memory of running tasks.
	s.Handle("POST "+usage.Path, reach.Submitters, a.usageService().ServeHTTP)

	// The jobs that occupy the pool's slots, and the owners who occupy this worker's resources.
	s.Handle("GET "+pooljobs.Path, reach.Submitters, a.poolJobsService().ServeHTTP)
	s.Handle("GET "+reservations.Path, reach.Submitters, a.reservationsService().ServeHTTP)

	// The cache.
	s.Handle("GET "+caches.Path, reach.Submitters, a.cacheService().ServeHTTP)
	s.Handle("DELETE "+caches.Path, reach.Submitters, a.cacheService().ServeHTTP)

	// Requests from other members to drain this host or change its availability or data.
	s.Handle("POST "+fleet.Path, reach.Submitters, a.fleetService().ServeHTTP)

	// The directories that tasks can mount.
	s.Handle("POST "+mounts.Path, reach.Submitters, mounts.Check(a.mountMismatch).ServeHTTP)
	s.Handle("POST "+mounts.ProjectPath, reach.Submitters, mounts.CheckProject(a.projectMismatch).ServeHTTP)

	// Invitations, new secrets and removals.
	if a.invitations.IsAble() {
		s.Handle("GET "+invite.EnvelopesPath, reach.Invited, a.invitations.ServeEnvelopes)
		s.Handle("POST "+invite.Path, reach.Invited, a.invitations.Serve)
	}
	if a.access.Secured() {
		s.Handle("GET "+rotation.Path, reach.Members, a.rotation.Serve)
	}
	if a.rotation.Removals != nil {
		s.Handle("POST "+removal.Path, reach.Invited, a.removals.Serve)
	}

	// Help for other nodes to find and reach each other.
	if a.conns.Relay != nil {
		s.Handle("POST "+reach.RelayPath, reach.Members, a.conns.ServeRelay)
		s.Handle("POST "+reach.MeetPath+"{token}", reach.Members, a.conns.ServeMeeting)
	}
	if a.cfg.has(membership.RoleTracker) {
		a.directory.Tracker = tracker.NewHandler(tracker.Config{Members: a.directory.Hosts, Logger: a.cfg.Logger})
		s.Handle("/", reach.Anyone, a.directory.Tracker.ServeHTTP)
	}
	return s.HTTP()
}
