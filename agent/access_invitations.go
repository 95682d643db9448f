package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/admission"
	"github.com/scagent/scagent/membership"
)

// Invite creates an invitation with which another host can join this agent's pool, as `scagent
// invite` does. The other host passes the invitation's code to JoinInvited.
func (a *Agent) Invite(r api.InviteRequest) (api.Invitation, error) {
	if err := a.running(); err != nil {
		return api.Invitation{}, err
	}
	return a.invitations.Invite(r)
}

// JoinInvited joins a pool with an invitation code, and returns the name of the inviting node.
//
// An agent without a secret closes Done soon afterwards, and the program must create it again with
// the new secret (see Config.NewSecretFile). If now is true, the agent interrupts its running tasks
// instead of waiting for them.
//
// An agent that already has a secret never replaces it. For such an agent, JoinInvited succeeds
// only if it already has the invitation's secret and rights.
func (a *Agent) JoinInvited(text string, now bool) (pool string, err error) {
	if err := a.running(); err != nil {
		return "", err
	}
	return a.invitations.Join(text, now)
}

// StartsAgain reports whether the program must create a new agent after closing this one. That is
// the case if the state directory turned out to be a copy (see Copied), or if the agent has
// received a secret (see Config.NewSecretFile).
func (a *Agent) StartsAgain() bool { return a.invitations.StartsAgain() || a.Copied() }

// openInvitations prepares this node to invite hosts and to be invited.
func (a *Agent) openInvitations() error {
	return a.invitations.Open(admission.Config{
		Agent:         admissionAgent{a},
		Identity:      a.id,
		Name:          a.name,
		Cluster:       a.cfg.Cluster,
		Access:        a.access,
		OwnAuthority:  a.cfg.PKI != nil,
		SecretFile:    a.cfg.SecretFile,
		NewSecretFile: a.cfg.NewSecretFile,
		Settings:      a.settings,
		Refused:       func() { a.public.Refused.Add(1) },
		Logger:        a.logger,
	})
}

// admissionAgent implements admission.Agent.
type admissionAgent struct{ *Agent }

func (a admissionAgent) OnlyWorks() bool {
	return a.cfg.has(membership.RoleWorker) && a.master.Stats().Open == 0
}

func (a admissionAgent) Unsettled() (w admission.Work) {
	if a.worker != nil {
		w.Here = int(a.worker.Load().Busy) + a.worker.OutcomesFor(func(node string) bool {
			m, ok := a.pool.Member(node)
			return ok && m.Status != membership.Left
		})
	}

	w.Sent, w.InMemory = a.master.Unsettled()
	return w
}

func (a admissionAgent) Hold(ctx context.Context, reason string) {
	a.master.Suspend(reason)
	a.health.Drain(ctx)
}

func (a admissionAgent) Release() {
	a.master.Suspend("")
	available, _ := a.health.WantedLocally()
	a.health.SetAvailable(available)
}

func (a admissionAgent) DescribePool() (members []api.Member, runAs string) {
	for m := range a.pool.Present() {
		members = append(members, a.directory.Member(m))
	}

	if a.runAs != nil {
		runAs = a.runAs.Name
	}
	return members, runAs
}

func (a admissionAgent) End() {
	ctx, cancel := context.WithTimeout(a.ctx, stopTimeout)
	defer cancel()

	a.Interrupt(ctx)
	a.end()
}
