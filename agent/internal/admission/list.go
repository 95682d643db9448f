package admission

import (
	"errors"
	"fmt"
	"os"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
)

// change lets apply modify the list of invitations, and saves the list if apply succeeds. The
// second argument of apply is the secrets that a guest would get.
func (i *Invitations) change(apply func(*invite.List, secret.Chain) error) error {
	// Otherwise an invitation created right after "scagent secret rotate -now" would expire within
	// seconds.
	i.cfg.Rotation.Reload()

	var failure error
	err := i.cfg.Settings.Change(func(s *state.Values) error {
		failure = apply(&s.List, i.cfg.Access.Keys.Chain())
		return failure
	})
	if err != nil && failure == nil {
		return fmt.Errorf("the inviting host can't save its invitations: %w; hint: check its disk, and try again", errors.Unwrap(err))
	}
	return err
}

// bindStored ties each stored invitation that doesn't record a secret to one. It runs when an agent
// starts with a secret.
func (i *Invitations) bindStored() {
	// A file with a single secret doesn't tell us whether it replaced an earlier one. If the file
	// is newer than the settings, assume that it did, which ends these invitations.
	history := i.cfg.Access.Keys.History()
	fi, err := os.Stat(i.cfg.Rotation.File)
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

	i.cfg.Rotation.Reload()
	chain := i.cfg.Access.Keys.Chain()

	i.cfg.Settings.View(func(s *state.Values) {
		for _, inv := range s.Open(chain) {
			list = append(list, describe(&inv, chain))
		}
	})
	return list, nil
}

// Withdraw cancels the open invitation with the given ID or short code. It is the agent's side of
// client.Client.WithdrawInvitation.
func (i *Invitations) Withdraw(id string) (withdrawn api.OpenInvitation, err error) {
	if i.unable != nil {
		return withdrawn, api.UnknownInvitation(id)
	}

	if short, err := invite.ParseShort(id); err == nil {
		id = i.idOf(short)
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

// idOf returns the ID of the invitation with a short code. If none has uses left, it returns a phrase
// for the error, which must not contain the code.
func (i *Invitations) idOf(short invite.ShortCode) string {
	for _, envelope := range i.envelopes() {
		if c, err := short.Open(envelope); err == nil {
			return c.ID()
		}
	}
	return "that code"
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
