package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/ui"
)

// homeEvery is how often the agent checks its socket and its state directory. Only tests change it.
var homeEvery = 3 * time.Second

// localAPI holds the listeners and options of the local HTTP API. Its fields are constant once
// Start has returned.
type localAPI struct {
	options server.Options // for the API on the socket; constant after New

	// These fields describe the API over TCP. They are unset without Config.HTTP.
	tcp              net.Listener
	url              string // http://IP:PORT
	token, tokenFile string
}

// listen opens the port of Config.HTTP. startAPI starts its server.
func (l *localAPI) listen(ctx context.Context, at string, h *home.Home) error {
	addr, err := api.ParseTCP(at)
	if err != nil {
		return err
	}

	if l.token, l.tokenFile, err = h.Token(); err != nil {
		return fmt.Errorf("-http: %w", err)
	}

	if l.tcp, err = server.ListenTCP(ctx, addr); err != nil {
		return fmt.Errorf("-http: %w", err)
	}
	l.url = "http://" + l.tcp.Addr().String()
	return nil
}

// environ returns the environment variables that make scagent commands use this API.
func (l *localAPI) environ(h *home.Home) []string {
	switch {
	case h.Where() != "":
		return []string{"SCAGENT_ADDR=unix://" + h.Where()}
	case l.url != "":
		return []string{"SCAGENT_ADDR=" + l.url, "SCAGENT_TOKEN_FILE=" + l.tokenFile}
	}
	return nil
}

// startAPI serves the local API on the agent's socket and on the port of Config.HTTP, and
// announces both to clients on this host.
func (a *Agent) startAPI(context.Context) error {
	a.collectParts()

	if a.home.Where() != "" {
		if err := a.serveSocket(); err != nil {
			return err
		}
	}
	if a.home.Socket != "" {
		a.watchHome()
	}
	if a.local.tcp != nil {
		if err := a.serveTCP(); err != nil {
			return err
		}
	}

	return a.home.Announce(home.Announcement{
		ID:         a.id.ID,
		Name:       a.name,
		HTTP:       a.local.url,
		TokenFile:  a.local.tokenFile,
		SecretFile: a.cfg.SecretFile,
		Program:    cmp.Or(a.cfg.Program, home.Command),
	})
}

// collectParts records the opened parts in a.parts, where Info and the metrics read them.
func (a *Agent) collectParts() {
	p := &a.parts
	p.Version = a.cfg.Version
	p.Cluster = a.cfg.Cluster
	p.PKI = a.cfg.PKI
	p.Hooks = &a.hooks

	p.Conns = a.conns
	p.Public = &a.public
	p.Beacon = a.beacon
	p.Bus = a.bus
	p.Hub = a.hub

	p.Master = a.master
	p.Worker = a.worker
	p.Blobs = a.contents.Blobs
	p.Fallbacks = a.contents.Fallbacks
	p.Keepers = a.Keepers
}

// serveSocket serves the API on the socket.
func (a *Agent) serveSocket() (err error) {
	if a.parts.Socket, err = a.home.Listen(); err != nil {
		return err
	}
	a.serve(a.parts.Socket, api.NewServer(a.APIHandler()))
	return nil
}

// watchHome starts a goroutine that periodically checks the socket and the state directory.
func (a *Agent) watchHome() {
	tick := func() <-chan time.Time { return a.conns.Beat(homeEvery) }
	a.wg.Go(func() { a.home.Watch(a.ctx, tick, a.parts.Journal, a.health.SetStateError, a.logger) })
}

// serveTCP serves the API and the web page on the port of Config.HTTP.
func (a *Agent) serveTCP() error {
	bound, err := netip.ParseAddrPort(a.local.tcp.Addr().String())
	if err != nil {
		return err
	}

	o := a.local.options
	o.Token = a.local.token
	o.Hosts = server.Hosts(bound)
	o.Page = ui.Handler()

	a.serve(a.local.tcp, api.NewServer(server.NewHandler(backend{a}, o)))
	return nil
}

// APIHandler returns a handler for the agent's local HTTP API. Use it to serve the API somewhere
// other than the agent's socket, or pass it to client.ForHandler to call the API within this
// process.
//
// The handler has no authentication, so any client that can reach it can run tasks.
func (a *Agent) APIHandler() http.Handler { return server.NewHandler(backend{a}, a.local.options) }

// Page returns a handler for scagent's web page and the API behind it, to be mounted in the
// program's own HTTP server. Route all paths below prefix to it:
//
//	mux.Handle("/admin/jobs/", requireLogin(a.Page("/admin/jobs/")))
//
// The handler has no authentication, so put it behind a login: any client that can reach it can run
// tasks. It rejects requests that come from pages of other sites.
func (a *Agent) Page(prefix string) http.Handler {
	o := a.local.options
	o.Page = ui.Handler()
	o.BehindLogin = true
	return http.StripPrefix(strings.TrimSuffix(prefix, "/"), server.NewHandler(backend{a}, o))
}
