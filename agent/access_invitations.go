package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/admission"
	"github.com/scagent/scagent/membership"
)

// Invite makes an invitation to this node's pool, see client.Client.Invite.
func (a *Agent) Invite(r api.InviteRequest) (api.Invitation, error) {
	if err := a.running(); err != nil {
		return api.Invitation{}, err
	}
	return a.invitations.Invite(r)
}

// JoinInvited joins the pool of an invitation, and returns the name of the inviting node. An open agent ends
// soon afterwards, and starts again with the secret. A secured agent never changes its secret for a code: it
// succeeds only if it has the secret and the rights of the code already.
func (a *Agent) JoinInvited(text string, now bool) (pool string, err error) {
	if err := a.running(); err != nil {
		return "", err
	}
	return a.invitations.Join(text, now)
}

// StartsAgain reports whether the program must create the agent again after Close, because of a copied state
// directory or a new secret. See Copied and Config.NewSecretFile.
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
