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

// localAPI has the listeners of the local API. Its fields are constant from Start on.
type localAPI struct {
	options server.Options // of the API on the socket; constant from New on

	// The API over TCP: nil or empty without Config.HTTP.
	tcp              net.Listener
	url              string // http://IP:PORT
	token, tokenFile string
}

// listen opens the port of Config.HTTP. The server starts when the agent is up.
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

// environ returns the variables that make scagent commands use this API.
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
		SecretFile: cmp.Or(a.cfg.SecretFile, a.cfg.NewSecretFile),
		Program:    cmp.Or(a.cfg.Program, home.Command),
	})
}

// collectParts passes the open parts to Info and the metrics.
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

// watchHome watches the socket and the state directory.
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

// APIHandler returns the local API, for programs that serve it elsewhere than on the
// agent's socket, or that use it through client.ForHandler of package agent/client.
// Every client that can reach it can run tasks.
func (a *Agent) APIHandler() http.Handler { return server.NewHandler(backend{a}, a.local.options) }

// Page returns the web page and its API, for a server of the program that has a login of its own. The server passes
// the requests for all paths below prefix:
//
//	mux.Handle("/admin/jobs/", requireLogin(a.Page("/admin/jobs/")))
//
// The handler asks for no token: every client that can reach it can run tasks. It rejects pages of other sites.
func (a *Agent) Page(prefix string) http.Handler {
	o := a.local.options
	o.Page = ui.Handler()
	o.BehindLogin = true
	return http.StripPrefix(strings.TrimSuffix(prefix, "/"), server.NewHandler(backend{a}, o))
}

// Released programs may pass an Agent to api.NewHandler.
var _ server.Backend = (*Agent)(nil)
