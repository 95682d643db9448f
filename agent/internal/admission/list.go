package admission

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

const secretFilePoll = 100 * time.Millisecond

// guestSecrets returns the secrets that a guest would get now, or nil in an open pool before its first guest.
func (i *Invitations) guestSecrets() (secret.Chain, error) {
	if i.cfg.Access.Secured() {
		return i.cfg.Access.Keys.Chain(), nil
	}

	chain, err := secret.Load(i.cfg.NewSecretFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return chain, err
}

// awaitSecretFile waits until the agent has picked up any new secret in its secret file. Otherwise,
// an invitation created right after "scagent secret rotate -now" would expire within seconds.
func (i *Invitations) awaitSecretFile() {
	if !i.cfg.Access.Secured() {
		return
	}
	file, err := secret.Load(i.cfg.SecretFile)
	if err != nil {
		return // rotation.Watch logs it
	}

	for range 2 * rotation.Interval / secretFilePoll {
		known := i.cfg.Access.Keys.History()
		fileIsNewer := file.Has(known.Current()) && !known.Has(file.Current())
		if !fileIsNewer {
			return
		}
		wake.Wait(i.conns.Context, time.After(secretFilePoll))
	}
}

// change lets apply modify the list of invitations, and saves the list if apply succeeds. The
// second argument of apply is the secrets that a guest would get.
func (i *Invitations) change(apply func(*invite.List, secret.Chain) error) error {
	i.awaitSecretFile()

	return i.cfg.Settings.Change(func(s *state.Values) error {
		chain, err := i.guestSecrets()
		if err != nil {
			return err
		}
		if chain != nil {
			s.Bind(chain)
		}
		return apply(&s.List, chain)
	})
}

// bindStored ties each stored invitation that doesn't record a secret to one. It runs when an agent
// starts with a secret.
func (i *Invitations) bindStored() {
	// A file with a single secret doesn't tell us whether it replaced an earlier one. If the file
	// is newer than the settings, assume that it did, which ends these invitations.
	history := i.cfg.Access.Keys.History()
	fi, err := os.Stat(i.cfg.SecretFile)
	fileIsNewer := err != nil || fi.ModTime().After(i.cfg.Settings.WrittenAt())
	if len(history) == 1 && fileIsNewer {
		history = nil
	}

	if err := i.cfg.Settings.BindInvitations(history); err != nil {
		i.cfg.Logger.Warn("agent: can't save the secret for the open invitations", "err", err)
	}
}

// List returns this node's open invitations. It is the agent's side of client.Client.Invitations.
func (i *Invitations) List() ([]api.OpenInvitation, error) {
	list := []api.OpenInvitation{}
	if i.unable != nil {
		return list, nil
	}

	i.awaitSecretFile()
	chain, err := i.guestSecrets()
	if err != nil {
		return nil, err
	}

	i.cfg.Settings.View(func(s *state.Values) {
		for _, inv := range s.Open(chain) {
			list = append(list, describe(&inv, chain))
		}
	})
	return list, nil
}

// Withdraw cancels one of this node's open invitations. It is the agent's side of
// client.Client.WithdrawInvitation.
func (i *Invitations) Withdraw(id string) (withdrawn api.OpenInvitation, err error) {
	if i.unable != nil {
		return withdrawn, api.UnknownInvitation(id)
	}

	err = i.change(func(l *invite.List, chain secret.Chain) error {
		inv, ok := l.Withdraw(id, chain)
		if !ok {
			return api.UnknownInvitation(id)
		}
		withdrawn = describe(&inv, chain)
		return nil
	})
	if err == nil {
		i.cfg.Logger.Info("agent: an invitation was withdrawn", "id", id)
	}
	return withdrawn, err
}

func describe(inv *invite.Invitation, chain secret.Chain) api.OpenInvitation {
	return api.OpenInvitation{
		ID:     inv.ID(),
		Until:  inv.End(chain).UTC(),
		Worker: inv.Worker,
		Uses:   inv.Uses,
		Used:   len(inv.Guests),
		Hosts:  append([]string{}, inv.Hosts...),
	}
}
