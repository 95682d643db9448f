package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// invitations let hosts into the pool, see package invite. The first guest changes an open pool into a secured
// one.
type invitations struct {
	// One of these two is set. They are constant from the start on.
	keys   *secret.Keyring // of the pool; in an open one, with the secret that its first guest gets
	unable error           // why this agent can neither invite nor be invited

	redeemed atomic.Pointer[redeemed] // nil unless this agent has got its secret by a code since its start

	// The state of an open agent that changes, see Agent.secure.
	secured    wake.Signal  // it has got the secret
	interrupts atomic.Bool  // it interrupts running tasks
	waits      atomic.Value // a string: what it waits for; nil: it does not change
	ready      atomic.Bool  // it ends, and starts again with the secret
}

// openInvitations sets the keys of the invitations, or the reason why there can be none.
func (a *Agent) openInvitations() (err error) {
	a.invitations.secured = wake.New()

	i := &a.invitations
	switch {
	case a.cfg.PKI != nil:
		i.unable = errors.New("this pool has its own authority, and scagent cannot issue its certificates; make one for the new host, and copy the secret")
	case a.cfg.Insecure:
		i.unable = errors.New("this agent accepts everybody; start it again without -insecure")
	case !a.settings.Stored() || (!a.access.Secured() && a.cfg.NewSecretFile == ""):
		i.unable = errors.New("a Go program runs this agent; its owner must start it again with a secret, see Config.SecretFile and: scagent secret new")
	case a.access.Secured():
		i.keys = a.access.Keys
		a.bindStoredInvitations()
	default:
		i.keys, err = secret.NewKeyring(secret.Config{Chain: secret.Chain{{Secret: secret.New()}}, Key: a.id.Key})
	}
	return err
}

// checkInvitations returns the reason why this node cannot invite hosts, or cannot be invited.
func (a *Agent) checkInvitations() error {
	if a.invitations.unable != nil || a.access.Secured() {
		return a.invitations.unable
	}

	for _, other := range home.Running() {
		if other.ID != a.id.ID && other.SecretFile == a.cfg.NewSecretFile {
			return fmt.Errorf("the agent %q on this host reads %s too; stop it first, or start it with -secret-file and another file", other.Name, other.SecretFile)
		}
	}
	return nil
}

// serveInvitation gives the secret to an invited host.
func (a *Agent) serveInvitation(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 4<<10)
	name := r.PostFormValue("name")
	from, _, _ := net.SplitHostPort(r.RemoteAddr)

	chain, err := a.admit(r, from)
	if err != nil {
		a.public.Refused.Add(1)
		a.logger.Debug("agent: an invitation was rejected", logs.Quoted("name", name), "from", from, "err", err)
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}

	a.logger.Info("agent: an invited host gets the secret",
		logs.Quoted("name", name), "from", from, "worker", !chain.Current().Full())
	w.Header().Set(invite.NameHeader, a.name)
	if _, err = w.Write(chain.Text()); err == nil {
		a.invitations.secure(false)
	}
}

// admit uses an invitation, and returns the secret for its host. An open node stores the secret for its next start.
func (a *Agent) admit(r *http.Request, from string) (secret.Chain, error) {
	if r.TLS == nil {
		return nil, errors.New("want an invitation, over TLS")
	}
	request := invite.ReadRequest(r, from)

	var granted secret.Chain
	err := a.changeInvitations(func(l *invite.List, chain secret.Chain) (err error) {
		first := chain == nil
		if first {
			chain = a.invitations.keys.Chain()
		}

		granted, err = l.Admit(request, chain)
		if err != nil || !first {
			return err
		}

		if err := chain.Save(a.cfg.NewSecretFile); err != nil {
			return err
		}
		l.Bind(chain)
		return nil
	})
	return granted, err
}

// Invite makes an invitation to this node's pool, see client.Client.Invite.
func (a *Agent) Invite(r api.InviteRequest) (api.Invitation, error) {
	switch err := a.checkInvitations(); {
	case err != nil:
		return api.Invitation{}, err
	case r.Seconds < 1 || r.Uses < 1:
		return api.Invitation{}, fmt.Errorf("%w: the invitation is for %d seconds and %d hosts; want at least 1 of both", tasks.ErrBadOptions, r.Seconds, r.Uses)
	case !a.access.Submits() && !r.Worker:
		return api.Invitation{}, errors.New("this node has a worker token, and can only invite with -worker")
	}

	until := time.Now().Add(time.Duration(r.Seconds) * time.Second)
	c := invite.Code{Node: a.id.ID, Worker: r.Worker, Cluster: a.cfg.Cluster}
	err := a.changeInvitations(func(l *invite.List, chain secret.Chain) error {
		c.Key = l.Add(invite.Invitation{Until: until, Uses: r.Uses, Worker: r.Worker}, chain)
		return nil
	})
	if err != nil {
		return api.Invitation{}, err
	}

	for _, at := range a.pool.Self().Endpoints {
		c.Addrs = append(c.Addrs, at.String())
	}
	return api.Invitation{ID: c.ID(), Code: c.Text(), Until: until}, nil
}

const (
	secureInterval = 250 * time.Millisecond
	keepUninvited  = 7 * 24 * time.Hour // how long members of the open pool are listed
)

// secure begins the change to the secured pool, unless the agent is in it. With now it interrupts running tasks.
func (i *invitations) secure(now bool) {
	i.interrupts.CompareAndSwap(false, now)
	i.secured.Send()
}

// secure changes an open agent that has got a secret. It waits until none of the agent's tasks would be
// interrupted, and starts and sends no others meanwhile. Then it ends the agent, and the program starts it again
// in the secured pool, with the same identity and queue.
func (a *Agent) secure() {
	i := &a.invitations
	held := false
	wake.Wait(a.ctx, i.secured)

	for a.ctx.Err() == nil {
		waits, lost := a.unsettled()
		before, _ := i.waits.Swap(waits).(string)
		if before == "" && waits != "" {
			a.logger.Info("agent: this host joins the secured pool when these have ended: " + waits)
		}

		// Without the hold, a task could still start.
		settled := held && waits == ""
		if settled || i.interrupts.Load() {
			i.ready.Store(true)
			a.leaveOpenPool()
			return
		}

		ctx, cancel := context.WithTimeout(a.ctx, secureInterval)
		if !lost {
			a.master.Hold("this host joins a secured pool first")
			a.health.Drain(ctx)
		} else if held {
			a.master.Hold("")
			available, _ := a.health.Wanted()
			a.health.SetAvailable(available)
		}
		held = !lost

		<-ctx.Done()
		cancel()
	}
}

// unsettled lists what the end of this agent would interrupt; "" if there is nothing. lost reports that a
// part is only in memory, and must therefore go on.
func (a *Agent) unsettled() (waits string, lost bool) {
	here := 0
	if a.worker != nil {
		here = int(a.worker.Load().Busy) + a.worker.OutcomesFor(func(node string) bool {
			m, ok := a.pool.Member(node)
			return ok && m.Status != membership.Left
		})
	}

	sent, memory := a.master.Unsettled()
	if here+sent+memory == 0 {
		return "", false
	}
	return fmt.Sprintf("tasks that run here (%d), tasks of this host (%d), runs of scagent map (%d)", here, sent, memory), memory > 0
}

// uninvited returns the members of the open pool that have not joined the secured one.
func (a *Agent) uninvited() []api.Member {
	if !a.access.Secured() || time.Since(a.settings.OpenPool.Left) > keepUninvited {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(a.settings.OpenPool.Members), func(m api.Member) bool {
		_, joined := a.pool.Member(m.ID)
		return joined
	})
}

// leaveOpenPool keeps a state.OpenPool for the next start, and ends the agent.
func (a *Agent) leaveOpenPool() {
	p := state.OpenPool{Left: time.Now()}
	if a.runAs != nil {
		p.RunAs = a.runAs.Name
	}

	for m := range a.pool.Present() { // uninvited excludes this node
		am := a.directory.Member(m)
		am.Status = string(membership.Left)
		am.Available = false
		am.Reason = "it was in the open pool, and is not invited yet; run there what this prints: scagent invite"
		p.Members = append(p.Members, am)
	}

	err := a.settings.Change(func(s *state.Values) error {
		s.OpenPool = p
		return nil
	})
	if err != nil {
		a.logger.Warn("agent: the user of the tasks and the members of the open pool are not kept", "err", err)
	}

	ctx, cancel := context.WithTimeout(a.ctx, stopTimeout)
	defer cancel()
	a.Interrupt(ctx)
	a.end()
}

// StartsAgain reports whether the program must create the agent again after Close, because of a copied state
// directory or a new secret. See Copied and Config.NewSecretFile.
func (a *Agent) StartsAgain() bool { return a.invitations.ready.Load() || a.Copied() }
