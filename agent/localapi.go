package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/ui"
	"github.com/scagent/scagent/tasks"
)

// localAPI has the listeners of the local API. Its fields are constant from Start on.
type localAPI struct {
	socket *home.Listener // nil with Config.Temporary
	client *client.Client // of this process, for the jobs of the program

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
	if l.tcp, err = api.ListenTCP(ctx, addr); err != nil {
		return fmt.Errorf("-http: %w", err)
	}
	l.url = "http://" + l.tcp.Addr().String()
	return nil
}

// openAPI serves the local API on the agent's socket and on the port of Config.HTTP, and
// announces both to clients on this host.
func (a *Agent) openAPI(context.Context) (err error) {
	if a.home.Socket != "" {
		if a.local.socket, err = a.home.Listen(); err != nil {
			return err
		}
		a.serve(a.local.socket, api.NewServer(a.APIHandler()))
	}
	if a.local.tcp != nil {
		bound, err := netip.ParseAddrPort(a.local.tcp.Addr().String())
		if err != nil {
			return err
		}
		o := a.apiOptions()
		o.Token, o.Hosts, o.Page = a.local.token, api.Hosts(bound), ui.Handler()
		a.serve(a.local.tcp, api.NewServer(api.NewHandler(a, o)))
	}
	if a.home.Socket != "" {
		tick := func() <-chan time.Time { return a.conns.Beat(homeEvery) }
		a.wg.Go(func() {
			a.home.Watch(a.ctx, tick, filepath.Join(a.home.Path("journal"), a.id.id), a.health.SetStateError, a.cfg.Logger)
		})
	}
	return a.home.Announce(home.Announcement{ID: a.id.id, Name: a.name, HTTP: a.local.url, TokenFile: a.local.tokenFile, SecretFile: cmp.Or(a.cfg.SecretFile, a.cfg.NewSecretFile)})
}

// apiOptions returns the options of the API on the agent's socket.
func (a *Agent) apiOptions() api.Options {
	return api.Options{Ready: a.Ready, Metrics: a.metricsHandler(), Elsewhere: a.elsewhere, Keeping: a, Owners: func() *api.Owners {
		if a.running() != nil {
			return nil
		}
		return a.owners
	}, Refused: func() { a.apiRefusals.Add(1) }}
}

// APIHandler returns the local API, for programs that serve it elsewhere than on the
// agent's socket, or that use it through client.ForHandler of package agent/client.
// Every client that can reach it can run tasks.
func (a *Agent) APIHandler() http.Handler { return api.NewHandler(a, a.apiOptions()) }

// Page returns the web page and its API, for a server of the program that has a login of its own. The server passes
// the requests for all paths below prefix:
//
//	mux.Handle("/admin/jobs/", requireLogin(a.Page("/admin/jobs/")))
//
// The handler asks for no token: every client that can reach it can run tasks. It rejects pages of other sites.
func (a *Agent) Page(prefix string) http.Handler {
	o := a.apiOptions()
	o.Page, o.BehindLogin = ui.Handler(), true
	return http.StripPrefix(strings.TrimSuffix(prefix, "/"), api.NewHandler(a, o))
}

// elsewhere forwards a request about a task or run of another node to its owner, see api.Options.
func (a *Agent) elsewhere(w http.ResponseWriter, r *http.Request, id tasks.ID) (bool, error) {
	if err := a.running(); err != nil {
		return false, err
	}
	if err := a.idle.explain(id, tasks.ErrUnknown); !errors.Is(err, tasks.ErrUnknown) {
		return true, err // the task is in a queue that no agent runs
	}
	return a.owners.Elsewhere(w, r, id)
}

var _ api.Backend = (*Agent)(nil)
