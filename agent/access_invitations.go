package agent

import (
	"cmp"
	"context"
	"errors"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/admission"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
)

// Invite creates an invitation with which another host can join this agent's pool, as `scagent
// invite` does. The other host passes the invitation's code to JoinInvited.
func (a *Agent) Invite(r api.InviteRequest) (api.Invitation, error) {
	if err := a.running(); err != nil {
		return api.Invitation{}, err
	}
	return a.invitations.Invite(r)
}

// JoinInvited joins a pool with a long invitation or a short code, and returns the name of the
// inviting node. It looks for the node with a short code by multicast and at the addresses in
// Config.Join. To name other addresses, append them, as in "k7mq-2xvd-5rtw@host1,host2".
//
// The agent keeps running, with its jobs. Only a worker token needs a restart, and Config.KeepSettings:
// the agent closes Done once its tasks have finished, or interrupts them if now is true, and the
// program must create it again (see StartsAgain).
//
// A secret that other hosts may have is never replaced. For an agent with such a secret, JoinInvited
// succeeds only if it already has the invitation's secret and rights.
func (a *Agent) JoinInvited(text string, now bool) (pool string, err error) {
	if err := a.running(); err != nil {
		return "", err
	}
	return a.invitations.Join(text, now)
}

// StartsAgain reports whether the program must create a new agent after closing this one. That is
// the case if the state directory turned out to be a copy (see Copied), or if the agent has
// received a worker token (see JoinInvited).
func (a *Agent) StartsAgain() bool { return a.restartsWithToken.Load() || a.Copied() }

// openInvitations prepares this node to invite hosts and to be invited.
func (a *Agent) openInvitations() {
	a.invitations.Open(admission.Config{
		Agent:        admissionAgent{a},
		Identity:     a.id,
		Name:         a.name,
		Cluster:      a.cfg.Cluster,
		Access:       a.access,
		OwnAuthority: a.cfg.PKI != nil,
		Rotation:     &a.rotation,
		Settings:     a.settings,
		Refused:      func() { a.public.Refused.Add(1) },
		Logger:       a.logger,
	})
}

// admissionAgent implements admission.Agent.
type admissionAgent struct{ *Agent }

func (a admissionAgent) Seeds() []string { return *a.seeds.Load() }

func (a admissionAgent) LAN() beacon.Network {
	if !a.cfg.Multicast {
		return nil
	}
	return cmp.Or(a.cfg.BeaconNetwork, beacon.Multicast())
}

func (a admissionAgent) Interfaces() []string { return a.beaconConfig().Interfaces }

func (a admissionAgent) HasKeepers() bool { return a.hostHasKeepers() }

func (a admissionAgent) CheckToken() error {
	switch {
	case !a.cfg.KeepSettings:
		return errors.New("the invitation is only for a worker, which takes a restart, but this agent is part of a program" +
			"; hint: stop the program, run the command again, and then start the program")
	case !a.cfg.has(membership.RoleWorker) || a.master.Stats().Open > 0:
		return errors.New("the invitation is only for a worker, but this host isn't a worker or has submitted tasks; hint: create an invitation without -worker")
	}
	return nil
}

func (a admissionAgent) RestartAsWorker(now bool) {
	a.conns.Go(func(ctx context.Context) {
		if !now {
			a.logger.Info("agent: restarting with the worker token once the running tasks have finished")
			if a.Drain(ctx) != nil { // the agent has been closed, or made available again
				return
			}
		}

		if a.restartsWithToken.Swap(true) {
			return
		}

		ctx, cancel := context.WithTimeout(ctx, stopTimeout)
		defer cancel()
		a.Interrupt(ctx)
		a.end()
	})
}
