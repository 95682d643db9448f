package admission

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Config describes the node that invites hosts or is invited.
type Config struct {
	Agent    Agent
	Identity state.Identity
	Name     string
	Cluster  string

	Access        reach.Access
	OwnAuthority  bool   // the certificates come from the user's own certificate authority
	SecretFile    string // the secret file, if the node already has a secret
	NewSecretFile string // where a node without a secret stores the one that it gets

	Settings *state.Settings // stores the invitations
	Refused  func()          // called to count each rejected guest
	Logger   *slog.Logger
}

// Invitations makes and redeems the invitations of a node. Keys, Waits, Uninvited and StartsAgain also work on the zero
// value. The other methods need Open and Connect.
type Invitations struct {
	cfg   Config           // constant from Open on
	conns *reach.Connector // constant from Connect on

	// Exactly one of these two is set. They don't change after Open.
	keys   *secret.Keyring // the pool's keys; an open pool generates a secret for its first guest
	unable error           // why this agent can neither invite nor be invited

	redeemed atomic.Pointer[redeemed] // the code that gave this agent its secret since it started, or nil

	// These fields track an agent's move from an open pool to a secured one (see
	// SecureWhenSettled).
	secured    wake.Signal  // signaled when the agent has obtained the secret
	interrupts atomic.Bool  // interrupt running tasks instead of waiting for them
	waits      atomic.Value // a string listing the work being waited for; nil until the move begins
	ready      atomic.Bool  // the agent is stopping in order to restart with the secret
}

// Open prepares the keys with which the node answers guests. If this node can't use invitations,
// Open records the reason. Invite then returns it, and so does Join on a node without a secret.
func (i *Invitations) Open(cfg Config) (err error) {
	i.cfg = cfg
	i.secured = wake.New()

	switch {
	case i.cfg.OwnAuthority:
		i.unable = errors.New("can't invite hosts to a pool with its own certificate authority; hint: issue a certificate for the new host, and copy the secret to it")
	case i.cfg.Access.Insecure:
		i.unable = errors.New("invitations don't work with -insecure; hint: restart the agent without it")
	case !i.cfg.Settings.Stored() || (!i.cfg.Access.Secured() && i.cfg.NewSecretFile == ""):
		i.unable = errors.New("this agent is part of a Go program, which must be restarted with a secret; hint: set Config.SecretFile to a file created with: scagent secret new")
	case i.cfg.Access.Secured():
		i.keys = i.cfg.Access.Keys
		i.bindStored()
	default:
		i.keys, err = secret.NewKeyring(secret.Config{Chain: secret.Chain{{Secret: secret.New()}}, Key: i.cfg.Identity.Key})
	}
	return err
}

// Connect sets the connections to other nodes. It is separate from Open because their port can only
// be opened once Keys is available.
func (i *Invitations) Connect(conns *reach.Connector) { i.conns = conns }

// Keys returns the keys with which the node answers guests, or nil if it cannot invite any.
func (i *Invitations) Keys() *secret.Keyring { return i.keys }

// checkAble returns the reason why this node cannot invite hosts, or cannot be invited.
func (i *Invitations) checkAble() error {
	if i.unable != nil || i.cfg.Access.Secured() {
		return i.unable
	}

	for _, other := range home.Running() {
		if other.ID != i.cfg.Identity.ID && other.SecretFile == i.cfg.NewSecretFile {
			return fmt.Errorf("the agent %q on this host also uses %s; hint: stop it first, or restart it with another -secret-file", other.Name, other.SecretFile)
		}
	}
	return nil
}

// Serve handles the request of a host that presents an invitation, and sends it the secret.
func (i *Invitations) Serve(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 4<<10)
	name := r.PostFormValue("name")
	from, _, _ := net.SplitHostPort(r.RemoteAddr)

	chain, err := i.admit(r, from)
	if err != nil {
		i.cfg.Refused()
		i.cfg.Logger.Debug("agent: rejected an invitation", logs.Quoted("name", name), "from", from, "err", err)
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}

	i.cfg.Logger.Info("agent: sending the secret to an invited host",
		logs.Quoted("name", name), "from", from, "worker", !chain.Current().Full())
	w.Header().Set(invite.NameHeader, i.cfg.Name)
	if _, err = w.Write(chain.Text()); err == nil {
		i.secure(false)
	}
}

// admit uses the invitation in r, and returns the secret to send to the guest. A node in an open
// pool also stores that secret for its own next start.
func (i *Invitations) admit(r *http.Request, from string) (secret.Chain, error) {
	if r.TLS == nil {
		return nil, errors.New("expected an invitation over TLS")
	}
	request := invite.ReadRequest(r, from)

	var granted secret.Chain
	err := i.change(func(l *invite.List, chain secret.Chain) (err error) {
		first := chain == nil
		if first {
			chain = i.keys.Chain()
		}

		granted, err = l.Admit(request, chain)
		if err != nil || !first {
			return err
		}

		if err := chain.Save(i.cfg.NewSecretFile); err != nil {
			return err
		}
		l.Bind(chain)
		return nil
	})
	return granted, err
}

// Invite creates an invitation to this node's pool. It is the agent's side of client.Client.Invite.
func (i *Invitations) Invite(r api.InviteRequest) (api.Invitation, error) {
	switch err := i.checkAble(); {
	case err != nil:
		return api.Invitation{}, err
	case r.Seconds < 1 || r.Uses < 1:
		return api.Invitation{}, fmt.Errorf("%w: an invitation needs at least 1 second and 1 use, not %d and %d", tasks.ErrBadOptions, r.Seconds, r.Uses)
	case !i.cfg.Access.Submits() && !r.Worker:
		return api.Invitation{}, errors.New("this host has only a worker token, so it can invite only workers; hint: add -worker")
	}

	until := time.Now().Add(time.Duration(r.Seconds) * time.Second)
	c := invite.Code{Node: i.cfg.Identity.ID, Worker: r.Worker, Cluster: i.cfg.Cluster}
	err := i.change(func(l *invite.List, chain secret.Chain) error {
		c.Key = l.Add(invite.Invitation{Until: until, Uses: r.Uses, Worker: r.Worker}, chain)
		return nil
	})
	if err != nil {
		return api.Invitation{}, err
	}

	for _, at := range i.conns.Pool.Self().Endpoints {
		c.Addrs = append(c.Addrs, at.String())
	}
	return api.Invitation{ID: c.ID(), Code: c.Text(), Until: until}, nil
}
