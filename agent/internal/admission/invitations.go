package admission

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Agent is what this package needs from the agent.
type Agent interface {
	// Seeds returns the addresses that the user has told the agent to join.
	Seeds() []string
	// LAN returns the network for multicast, or nil if the agent uses none.
	LAN() beacon.Network
	// Interfaces returns the only interfaces to use for multicast, or nil for all.
	Interfaces() []string
	// HasKeepers reports whether the agent's pool has keepers.
	HasKeepers() bool
	// CheckToken returns an error if the agent can't continue with a worker token.
	CheckToken() error
	// RestartAsWorker makes the agent restart with the token in its secret file, once its tasks have
	// finished. With now, it interrupts them. It doesn't block, and may be called again.
	RestartAsWorker(now bool)
}

// Config describes the node that invites hosts or is invited.
type Config struct {
	Agent    Agent
	Identity state.Identity
	Name     string
	Cluster  string

	Access       reach.Access
	OwnAuthority bool // the certificates come from the user's own certificate authority
	Rotation     *rotation.Rotation

	Settings *state.Settings // stores the invitations
	Refused  func()          // called to count each rejected guest
	Logger   *slog.Logger
}

// Invitations makes and redeems the invitations of a node. Its methods need Open and Connect.
type Invitations struct {
	cfg     Config           // constant from Open on
	conns   *reach.Connector // constant from Connect on
	unable  error            // why this agent can neither invite nor be invited; constant from Open on
	invited wake.Signal      // there is a new short code

	joining sync.Mutex // held while this node redeems a code
}

// Open prepares the node to invite hosts and to be invited. If it can't use invitations, Open records
// the reason, which Invite and Join then return.
func (i *Invitations) Open(cfg Config) {
	i.cfg = cfg
	i.invited = wake.New()

	switch {
	case cfg.OwnAuthority:
		i.unable = errors.New("invitations don't work in a pool with its own certificate authority; hint: issue a certificate for the new host, and copy the secret to it")
	case !cfg.Access.Secured():
		i.unable = errors.New("invitations don't work in an open pool; hint: restart the agent without -open, -insecure and SCAGENT_OPEN")
	default:
		i.bindStored()
	}
}

// Connect sets the connections to other nodes, which open after the keys.
func (i *Invitations) Connect(conns *reach.Connector) { i.conns = conns }

// IsAble reports whether this node can use invitations.
func (i *Invitations) IsAble() bool { return i.unable == nil }

// Announce tells the LAN about this node while it has a short code with uses left. It returns when
// the agent stops.
func (i *Invitations) Announce(b *beacon.Beacon) {
	for ok := true; ok; ok = wake.Wait(i.conns.Context, i.invited) {
		b.Invite(func() bool { return len(i.envelopes()) > 0 })
	}
}

func (i *Invitations) envelopes() (list [][]byte) {
	i.cfg.Settings.View(func(s *state.Values) { list = s.Envelopes(i.cfg.Access.Keys.Chain()) })
	return list
}

// ServeEnvelopes serves invite.EnvelopesPath.
func (i *Invitations) ServeEnvelopes(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(i.envelopes()) // an error means that the client is gone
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
		logs.Quoted("name", name), "from", from, "only_token", !chain.Current().Full())
	w.Header().Set(invite.NameHeader, i.cfg.Name)
	_, _ = w.Write(chain.Text()) // after an error, the guest asks again
}

// admit uses the invitation in r, and returns the secret to send to the guest.
func (i *Invitations) admit(r *http.Request, from string) (secret.Chain, error) {
	if r.TLS == nil {
		return nil, errors.New("expected an invitation over TLS")
	}
	request := invite.ReadRequest(r, from)

	// Only a valid invitation ends the secret's replaceability, and a failure of that uses nothing up.
	var err error
	i.cfg.Rotation.Reload()
	i.cfg.Settings.View(func(s *state.Values) { _, err = s.Check(request, i.cfg.Access.Keys.Chain()) })
	if err != nil {
		return nil, err
	}
	if err := i.cfg.Rotation.Share(); err != nil {
		return nil, err
	}

	var granted secret.Chain
	err = i.change(func(l *invite.List, chain secret.Chain) (err error) {
		granted, err = l.Admit(request, chain)
		return err
	})
	return granted, err
}

// Invite creates an invitation to this node's pool. It is the agent's side of client.Client.Invite.
func (i *Invitations) Invite(r api.InviteRequest) (api.Invitation, error) {
	switch {
	case i.unable != nil:
		return api.Invitation{}, i.unable
	case r.Seconds < 1 || r.Uses < 1:
		return api.Invitation{}, fmt.Errorf("%w: an invitation needs at least 1 second and 1 use, not %d and %d", tasks.ErrBadOptions, r.Seconds, r.Uses)
	case !i.cfg.Access.Submits() && !r.Worker:
		return api.Invitation{}, errors.New("this host has only a worker token, so it can invite only workers; hint: add -worker")
	}

	c := &invite.Code{Node: i.cfg.Identity.ID, Worker: r.Worker, Cluster: i.cfg.Cluster}
	rand.Read(c.Key[:])
	for _, at := range i.conns.Pool.Self().Endpoints {
		c.Addrs = append(c.Addrs, at.String())
	}

	validity := time.Duration(r.Seconds) * time.Second
	record := invite.Invitation{Until: time.Now().Add(validity), Uses: r.Uses, Worker: r.Worker}
	out := api.Invitation{ID: c.ID(), Code: c.Text(), Until: record.Until}

	short := invite.NewShortCode()
	if !r.Worker && validity <= invite.MaxShortValidity {
		var err error
		if record.Envelope, err = short.Seal(c); err != nil {
			return api.Invitation{}, err
		}
	}

	err := i.change(func(l *invite.List, chain secret.Chain) error {
		if len(l.Envelopes(chain)) >= invite.MaxEnvelopes { // a guest would try no more
			record.Envelope = nil
		}
		l.Add(record, c, chain)
		return nil
	})
	if err != nil {
		return api.Invitation{}, err
	}

	if record.Envelope != nil {
		out.ShortCode = short.Text()
		i.invited.Send()
	}
	return out, nil
}
