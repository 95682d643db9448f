package agent

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// invitations let hosts into the pool, see package invite. The first guest changes an open pool into a secured
// one.
type invitations struct {
	// keys are those of the pool; in an open one, with the secret that its first guest gets. They are constant
	// from the start on, and nil if this agent can neither invite nor be invited.
	keys *secret.Keyring

	// The state of an open agent that changes, see Agent.secure.
	secured    wake.Signal  // it has got the secret
	interrupts atomic.Bool  // it interrupts running tasks
	waits      atomic.Value // a string: what it waits for; nil: it does not change
	ready      atomic.Bool  // it ends, and starts again with the secret
}

// openInvitations sets the keys of the invitations, if the configuration allows any.
func (a *Agent) openInvitations() (err error) {
	a.invitations.secured = wake.New()
	switch {
	case a.settings.path == "" || a.cfg.PKI != nil || a.cfg.Insecure:
	case a.access.Secured():
		a.invitations.keys = a.access.Keys
	case a.cfg.NewSecretFile != "":
		a.invitations.keys, err = secret.NewKeyring(secret.Config{Chain: secret.Chain{{Secret: secret.New()}}, Key: a.id.key})
	}
	return err
}

// awaitsGuests reports whether a host may still come with an invitation.
func (k *keptSettings) awaitsGuests() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.List.Any()
}

// checkInvitations returns the reason why this node cannot invite hosts, or cannot be invited.
func (a *Agent) checkInvitations() error {
	switch {
	case a.cfg.PKI != nil:
		return errors.New("this pool has its own authority, and scagent cannot issue its certificates; make one for the new host, and copy the secret")
	case a.cfg.Insecure:
		return errors.New("this agent accepts everybody; start it again without -insecure")
	case a.invitations.keys == nil:
		return errors.New("a Go program runs this agent; its owner must start it again with a secret, see Config.SecretFile and: scagent secret new")
	case a.cfg.SecretFile != "":
		return nil
	}
	for _, other := range home.Running() {
		if other.ID != a.id.id && other.SecretFile == a.cfg.NewSecretFile {
			return fmt.Errorf("the agent %q on this host reads %s too; stop it first, or start it with -secret-file and another file", other.Name, other.SecretFile)
		}
	}
	return nil
}

// serveInvitation gives the secret to an invited host.
func (a *Agent) serveInvitation(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 4<<10)
	name, key := r.PostFormValue("name"), r.PostFormValue("key")
	if r.TLS == nil {
		http.Error(w, "want an invitation, over TLS", http.StatusBadRequest)
		return
	}
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	var worker bool
	var chain secret.Chain
	err := a.settings.change(func(s *settings) (err error) {
		worker, err = s.Admit(r.PostFormValue("id"), []byte(key), from)
		return err
	})
	if err == nil {
		chain, err = a.poolSecret()
	}
	if err != nil {
		a.public.Refused.Add(1)
		a.cfg.Logger.Printf("[DEBUG] agent: an invitation was rejected: name=%q from=%s err=%q", name, from, err)
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	if worker {
		chain = chain.Tokens()
	}
	a.cfg.Logger.Printf("[INFO] agent: an invited host gets the secret: name=%q from=%s worker=%t", name, from, worker)
	w.Header().Set(invite.NameHeader, a.name)
	if _, err = w.Write(chain.Text()); err == nil && a.cfg.SecretFile == "" {
		a.invitations.secure(false)
	}
}

// poolSecret returns the secret of the pool. An open node stores it for its next start.
func (a *Agent) poolSecret() (secret.Chain, error) {
	chain := a.invitations.keys.Chain()
	if a.cfg.SecretFile != "" {
		return chain, nil
	}
	if _, err := os.Lstat(a.cfg.NewSecretFile); err == nil {
		return secret.Load(a.cfg.NewSecretFile)
	}
	return chain, chain.Save(a.cfg.NewSecretFile)
}

// Invite makes an invitation to this node's pool, see client.Client.Invite.
func (a *Agent) Invite(r api.InviteRequest) (api.Invitation, error) {
	err := a.checkInvitations()
	if err == nil && !a.access.Submits() && !r.Worker {
		err = errors.New("this node has a worker token, and can only invite with -worker")
	}
	if err != nil {
		return api.Invitation{}, err
	}
	until := time.Now().Add(time.Duration(r.Seconds) * time.Second)
	c := invite.Code{Node: a.id.id, Worker: r.Worker, Cluster: a.cfg.Cluster}
	err = a.settings.change(func(s *settings) error {
		c.Key = s.Add(invite.Invitation{Until: until, Uses: r.Uses, Worker: r.Worker})
		return nil
	})
	for _, at := range a.pool.Self().Endpoints {
		c.Addrs = append(c.Addrs, at.String())
	}
	return api.Invitation{Code: c.Text(), Until: until}, err
}

// JoinInvited joins the pool of an invitation, and returns the name of the inviting node. An open agent ends
// soon afterwards, and starts again with the secret.
func (a *Agent) JoinInvited(text string, now bool) (pool string, err error) {
	code, err := invite.Parse(text)
	if err != nil {
		return "", err
	}
	if m, ok := a.pool.Member(code.Node); ok && (a.access.Secured() || a.invitations.waits.Load() != nil) {
		a.invitations.secure(now) // the user may no longer want to wait
		return m.Name, nil
	}
	switch err := a.checkInvitations(); {
	case code.Node == a.id.id:
		return "", errors.New("this host has made the invitation itself; run the line on the other host")
	case a.access.Secured():
		return "", fmt.Errorf("this host is in a secured pool already; to leave that for good, move %s away and start the agent again", a.cfg.SecretFile)
	case err != nil:
		return "", err
	case code.Cluster != a.cfg.Cluster:
		return "", fmt.Errorf("the invitation is for the cluster %q, and this agent is in %q; start it with -cluster %s", code.Cluster, a.cfg.Cluster, code.Cluster)
	case code.Worker && (!a.cfg.has(membership.RoleWorker) || a.master.Stats().Open > 0):
		return "", errors.New("the invitation is for a worker that submits nothing, but this node runs no tasks or has submitted some; invite without -worker")
	}
	if pool, err = code.Join(a.id.id, a.name, a.cfg.NewSecretFile, a.port.Dial); err == nil {
		a.invitations.secure(now)
	}
	return pool, err
}
