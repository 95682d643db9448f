package agent

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership/wake"
)

// An invitation names the secret under which it was made, and ends when this node no longer accepts that secret.
// No message is needed for that, so it also holds on a node that was off when the secret was replaced.

const secretFilePoll = 100 * time.Millisecond

// invitationSecrets returns the secrets that a guest would get now, or nil in an open pool before its first guest.
func (a *Agent) invitationSecrets() (secret.Chain, error) {
	if a.access.Secured() {
		return a.access.Keys.Chain(), nil
	}

	chain, err := secret.Load(a.cfg.NewSecretFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return chain, err
}

// awaitSecretFile waits until the agent has noticed a rotation in its file. Otherwise an invitation that is made
// directly after scagent secret rotate -now would end within seconds.
func (a *Agent) awaitSecretFile() {
	if !a.access.Secured() {
		return
	}
	file, err := secret.Load(a.cfg.SecretFile)
	if err != nil {
		return // rotation.Watch logs it
	}

	for range 2 * rotation.Interval / secretFilePoll {
		known := a.access.Keys.History()
		fileIsNewer := file.Has(known.Current()) && !known.Has(file.Current())
		if !fileIsNewer {
			return
		}
		wake.Wait(a.ctx, time.After(secretFilePoll))
	}
}

// changeInvitations calls apply with the invitations and the result of invitationSecrets, and stores the
// invitations unless it fails.
func (a *Agent) changeInvitations(apply func(*invite.List, secret.Chain) error) error {
	a.awaitSecretFile()

	return a.settings.Change(func(s *state.Values) error {
		chain, err := a.invitationSecrets()
		if err != nil {
			return err
		}
		if chain != nil {
			s.Bind(chain)
		}
		return apply(&s.List, chain)
	})
}

// bindStoredInvitations assigns a secret to the stored invitations that name none, at the start of a secured agent.
func (a *Agent) bindStoredInvitations() {
	// A file with a single secret does not show what it has replaced. Its age decides then.
	history := a.access.Keys.History()
	fi, err := os.Stat(a.cfg.SecretFile)
	fileIsNewer := err != nil || fi.ModTime().After(a.settings.WrittenAt())
	if len(history) == 1 && fileIsNewer {
		history = nil
	}

	if err := a.settings.BindInvitations(history); err != nil {
		a.logger.Warn("agent: the secret of the open invitations is not stored", "err", err)
	}
}

// listInvitations returns the open invitations of this node, see client.Client.Invitations.
func (a *Agent) listInvitations() ([]api.OpenInvitation, error) {
	list := []api.OpenInvitation{}
	if a.invitations.unable != nil {
		return list, nil
	}

	a.awaitSecretFile()
	chain, err := a.invitationSecrets()
	if err != nil {
		return nil, err
	}

	a.settings.View(func(s *state.Values) {
		for _, i := range s.Open(chain) {
			list = append(list, describeInvitation(&i, chain))
		}
	})
	return list, nil
}

// withdrawInvitation ends an open invitation of this node, see client.Client.WithdrawInvitation.
func (a *Agent) withdrawInvitation(id string) (withdrawn api.OpenInvitation, err error) {
	if a.invitations.unable != nil {
		return withdrawn, api.UnknownInvitation(id)
	}

	err = a.changeInvitations(func(l *invite.List, chain secret.Chain) error {
		i, ok := l.Withdraw(id, chain)
		if !ok {
			return api.UnknownInvitation(id)
		}
		withdrawn = describeInvitation(&i, chain)
		return nil
	})
	if err == nil {
		a.logger.Info("agent: an invitation was withdrawn", "id", id)
	}
	return withdrawn, err
}

func describeInvitation(i *invite.Invitation, chain secret.Chain) api.OpenInvitation {
	return api.OpenInvitation{
		ID:     i.ID(),
		Until:  i.End(chain).UTC(),
		Worker: i.Worker,
		Uses:   i.Uses,
		Used:   len(i.Guests),
		Hosts:  append([]string{}, i.Hosts...),
	}
}
