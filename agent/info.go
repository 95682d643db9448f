package agent

import (
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/metrics"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/runner/process"
)

// Info describes this agent.
func (a *Agent) Info() api.Info {
	self := a.pool.Self()
	_, draining := a.health.Wanted()
	securing, _ := a.invitations.waits.Load().(string) // nil unless it began
	i := api.Info{
		ID: a.id.id, Name: a.name, Version: a.cfg.Version, Cluster: a.cfg.Cluster, Roles: words[string](a.cfg.Roles), Kinds: words[tasks.Kind](a.document.Kinds), Functions: words[string](a.document.Functions),
		Addr: self.AddrPort.String(), Bind: a.port.Addr().String(), Posture: a.access.Posture(), Trust: a.trust(),
		Slots: self.Slots, Available: self.Available, Draining: draining, Securing: securing,
		Pid: os.Getpid(), StateDir: a.home.StateDir, Socket: a.home.Where(), HTTP: a.local.url, TokenFile: a.local.tokenFile, StartedAt: a.started.UTC(), Goroutines: runtime.NumGoroutine(),
		Limits: map[string]int64{
			"spec_bytes": tasks.MaxSpecBytes, "inline_bytes": tasks.MaxInlineBytes, "value_bytes": tasks.MaxValueBytes,
			"argument_bytes": tasks.MaxArgvBytes, "document_bytes": membership.MaxDocumentBytes,
		},
		Counters: a.parts().Counters(),
		Policy:   a.cfg.Policy,
	}
	i.Policy.Kinds, i.Policy.RunAs = []tasks.Kind{}, "" // of the worker, written out
	if a.worker != nil {
		i.Policy.Kinds, i.Policy.RunAs = i.Kinds, nameOf(a.runAs)
	}
	for _, q := range a.idle {
		i.QueuesAside = append(i.QueuesAside, q.why)
	}
	i.SocketMode, i.SocketGroup = a.home.Access()
	if a.worker != nil {
		i.Busy = int(a.worker.Load().Busy)
	}
	return i
}

// trust returns a sentence about who may run tasks here, and as which user.
func (a *Agent) trust() string {
	who := ""
	switch {
	case a.access.Secured() && a.cfg.PKI != nil:
		who = "whoever has a certificate of the authority"
	case a.access.Secured():
		who = "whoever has the secret"
	case a.cfg.Insecure:
		who = "no secret, and -insecure: EVERYBODY who can reach " + a.pool.Self().AddrPort.String()
	case a.port.Addr().Addr().IsLoopback() || a.access.LAN != nil && a.access.LAN.Networks() == "":
		who = "no secret: every user of this host"
	case a.access.LAN == nil: // a network for tests
		who = "no secret: every host"
	default:
		who = "no secret: every host on " + a.access.LAN.Networks()
	}
	next := ""
	if !a.access.Secured() && a.invitations.keys != nil {
		next = "; to admit only hosts that you invite: scagent invite"
	}
	if a.worker == nil {
		return who + " may be in the pool; this node runs no tasks of others" + next
	}
	user := nameOf(a.runAs)
	switch {
	case slices.Equal(a.document.Kinds, []string{string(tasks.Function)}):
		user = nameOf(nil)
	case a.runAs != nil && slices.ContainsFunc(a.document.Functions, function.IsUsers):
		user += ", and the registered functions as user " + nameOf(nil)
	}
	return fmt.Sprintf("%s may run tasks here (%s) as user %s%s", who, strings.Join(a.document.Kinds, ", "), user, next)
}

// warnTrust warns that others may run more than registered functions here, because a program that
// embeds an agent may not expect that.
func warnTrust(logger *log.Logger, trust string) {
	text := "agent: " + trust + "; agent.EmbeddedConfig serves registered functions alone"
	if logger.Writer() == io.Discard {
		slog.Default().Warn(text)
		return
	}
	logger.Print("[WARN] " + text)
}

// nameOf returns the name of a user; nil: that of the agent.
func nameOf(u *process.User) string {
	if u != nil {
		return u.Name
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return fmt.Sprintf("uid %d", os.Getuid())
}

// metricsHandler serves the metrics. There are none of the agent while it is not up.
func (a *Agent) metricsHandler() http.Handler {
	if small {
		return nil
	}
	return metrics.Handler(func() *metrics.Parts {
		if !a.Ready() {
			return nil
		}
		p := a.parts()
		p.Keepers = a.recentKeepers()
		return p
	})
}

// keepersPatience is how long the metrics wait for the keepers.
const keepersPatience = 200 * time.Millisecond

// recentKeepers asks the keepers. If a silent one delays the answer, it returns the previous answer, or nil.
func (a *Agent) recentKeepers() *api.Keepers {
	answered := a.askKeepers.DoChan("", func() (any, error) {
		k := a.Keepers(a.ctx)
		a.lastKeepers.Store(&k)
		return nil, nil
	})
	select {
	case <-answered:
	case <-time.After(keepersPatience):
	}
	return a.lastKeepers.Load()
}

// parts returns the parts of the agent that have figures.
func (a *Agent) parts() *metrics.Parts {
	p := &metrics.Parts{
		Version: a.cfg.Version, Cluster: a.cfg.Cluster,
		Port: a.port, Pool: a.pool, Bus: a.bus, Hub: a.hub, Master: a.master, Blobs: a.contents.Blobs,
		Hooks: a.hooks.Hooks(), Socket: a.local.socket, Worker: a.worker, Relay: a.conns.Relay, Beacon: a.beacon, PKI: a.cfg.PKI,
		HTTPRefused: a.public.Refused.Load(), HTTPCrowded: a.public.Crowded.Load(), APIRefused: a.apiRefusals.Load(), BadMessages: a.badMessages.Load(),
	}
	if a.journal != nil {
		p.Journal = filepath.Join(a.home.Path("journal"), a.id.id)
	}
	return p
}
