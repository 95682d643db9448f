package agent

import (
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/user"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/metrics"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/store/release"
)

// Info returns the agent's identity, addresses, settings and counters, as `scagent info` prints
// them. Before Start, it returns the zero Info.
func (a *Agent) Info() api.Info {
	if !a.hasParts.Load() {
		return api.Info{}
	}

	self := a.pool.Self()
	_, draining := a.health.Wanted()

	i := api.Info{
		ID:         a.id.ID,
		Name:       a.name,
		Version:    a.cfg.Version,
		Release:    uint8(release.Current),
		Cluster:    a.cfg.Cluster,
		Roles:      words[string](a.cfg.Roles),
		Kinds:      words[tasks.Kind](a.document.Kinds),
		Functions:  words[string](a.document.Functions),
		Addr:       self.AddrPort.String(),
		Bind:       a.port.Addr().String(),
		Posture:    a.access.Posture(),
		Slots:      self.Slots,
		Available:  self.Available,
		Draining:   draining,
		Pid:        os.Getpid(),
		StateDir:   a.home.StateDir,
		Socket:     a.home.Where(),
		HTTP:       a.local.url,
		TokenFile:  a.local.tokenFile,
		StartedAt:  a.started.UTC(),
		Goroutines: runtime.NumGoroutine(),
		Limits: map[string]int64{
			"spec_bytes":     tasks.MaxSpecBytes,
			"inline_bytes":   tasks.MaxInlineBytes,
			"value_bytes":    tasks.MaxValueBytes,
			"argument_bytes": tasks.MaxArgvBytes,
			"document_bytes": membership.MaxDocumentBytes,
		},
		Counters: a.parts.Counters(),
		Policy:   a.cfg.Policy,

		OwnerHosts:    a.ownerHosts(),
		FirstHostname: a.names.Hostname,
	}

	// Report the task kinds and the user that are in effect, even if the policy leaves them at
	// their defaults.
	i.Policy.Kinds = []tasks.Kind{}
	i.Policy.RunAs = ""
	i.Trust = a.conns.Admitted(a.cfg.PKI != nil)
	if a.worker != nil {
		i.Policy.Kinds = i.Kinds
		i.Policy.RunAs = nameOf(a.runAs)
		i.Busy = int(a.worker.Load().Busy)
		i.Trust += a.document.mayRun(a.runAs)
		i.TaskAccess = a.taskAccess()
		a.describeCaches(&i)
		if a.requiresImages() {
			i.Trust += ", with programs confined to images"
		}
	} else {
		i.Trust += " can join, but this host runs no tasks for others"
	}

	if err := a.JoinError(); err != nil {
		i.JoinError = err.Error()
	}

	i.Neighbours = a.describeNeighbours()
	i.UnavailableUntil = a.unavailableUntil()
	i.QueuesAside = a.idle.Reasons()
	i.StaleSecretFile = a.rotation.StaleFile()
	i.SocketMode, i.SocketGroup = a.home.Access()
	return i
}

// mayRun returns the part of Info.Trust that says what others can run here, and as which user.
func (d *ownDocument) mayRun(runAs *process.User) string {
	user := describeUser(runAs)
	switch {
	case slices.Equal(d.Kinds, []string{string(tasks.Function)}):
		return " can call functions here as " + describeUser(nil)
	case runAs != nil && slices.ContainsFunc(d.Functions, function.IsUsers):
		user += ", and registered functions as " + describeUser(nil)
	}
	return " can run tasks here as " + user
}

// warnTrust warns that others may run more than registered functions here, because a program that
// embeds an agent may not expect that.
func warnTrust(logger *log.Logger, trust string) {
	warnAloud(logger, "agent: "+trust+" (to allow only registered functions, use agent.EmbeddedConfig)")
}

// warnAloud logs a warning. If the agent's log is turned off, it uses slog's default logger, so
// that the warning is still seen.
func warnAloud(logger *log.Logger, text string) {
	if logger.Writer() == io.Discard {
		slog.Default().Warn(text)
		return
	}
	logs.From(logger).Warn(text)
}

// nameOf returns the name of u, or the name of the agent's own user if u is nil.
func nameOf(u *process.User) string {
	if u != nil {
		return u.Name
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return fmt.Sprintf("uid %d", os.Getuid())
}

// describeUser returns a phrase for messages, such as "user alice", or "user 4153" for a user
// without a name. A nil u means the agent's own user.
func describeUser(u *process.User) string { return "user " + strings.TrimPrefix(nameOf(u), "uid ") }

// metricsHandler returns a handler that serves the agent's metrics while ready reports true. It
// returns nil in a build with the tag scagent_small.
func metricsHandler(p *metrics.Parts, ready func() bool) http.Handler {
	if small {
		return nil
	}
	return p.Handler(ready)
}
