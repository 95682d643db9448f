package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// checkListOrWithdraw validates the options and operands of invite -list and invite -withdraw.
func checkListOrWithdraw(o *inviteOptions, f *cmdflag.Set, operands []string) error {
	switch {
	case o.list && o.withdraw:
		return errors.New("-list and -withdraw can't be used together")
	case len(f.Given("worker", "for", "uses")) > 0:
		return errors.New("-worker, -for and -uses only apply to a new invitation, not to -list or -withdraw")
	case o.list:
		return cmdflag.NoOperands(operands)
	}
	return nil
}

// listInvitations prints the open invitations of this host.
func listInvitations(ctx context.Context, e *cmdutil.Env, c *client.Client, o *inviteOptions) error {
	list, err := c.Invitations(ctx)
	if err != nil {
		return err
	}
	if len(list) == 0 {
		return o.Report(e, list, "this host has no open invitations")
	}

	rows := render.Table{{"ID", "UNTIL", "RIGHTS", "USED", "HOSTS"}}
	for _, i := range list {
		rights := "all"
		if i.Worker {
			rights = "worker"
		}
		used := fmt.Sprintf("%d/%d", i.Used, i.Uses)
		rows = append(rows, []string{i.ID, render.Time(&api.Time{Time: i.Until}), rights, used, strings.Join(i.Hosts, ", ")})
	}
	return e.Print(o.JSON, list, rows.String())
}

// withdrawInvitations withdraws the invitations given as operands, or all of this host's
// invitations if there are no operands.
func withdrawInvitations(ctx context.Context, e *cmdutil.Env, c *client.Client, o *inviteOptions, operands []string) error {
	open, err := c.Invitations(ctx)
	if err != nil {
		return err
	}
	chosen, err := chooseInvitations(e, open, operands)
	if err != nil {
		return err
	}
	if len(chosen) == 0 {
		return o.Report(e, chosen, "this host has no open invitations")
	}

	for n := range chosen {
		i, err := c.WithdrawInvitation(ctx, chosen[n].ID)
		if err != nil {
			return err
		}
		chosen[n] = i

		if !o.JSON {
			e.Status("withdrew invitation %s%s", i.ID, guestsStay(&i))
		}
	}

	if o.JSON {
		return e.WriteJSON(chosen)
	}
	return nil
}

// guestsStay returns a note that the hosts that have already used a withdrawn invitation stay in
// the pool. It returns "" if the invitation is unused.
func guestsStay(i *api.OpenInvitation) string {
	if i.Used == 0 {
		return ""
	}
	count := fmt.Sprintf("; note: %d %s already used it and %s in the pool", i.Used, phrase.Plural(i.Used, "host", "hosts"), phrase.Plural(i.Used, "stays", "stay"))
	return count + render.Prefixed(": ", printable.Text(strings.Join(i.Hosts, ", ")))
}

// chooseInvitations returns the open invitations whose IDs or codes are in operands, or all of them
// if operands is empty.
func chooseInvitations(e *cmdutil.Env, open []api.OpenInvitation, operands []string) ([]api.OpenInvitation, error) {
	if len(operands) == 0 {
		return open, nil
	}

	named := map[string]bool{}
	for _, operand := range operands {
		id, err := invitationID(readCode(e, operand))
		if err != nil {
			return nil, err
		}
		if _, err := invite.ParseShort(id); err == nil { // only the agent can tell which invitation it opens
			open = append(open, api.OpenInvitation{ID: id})
		}
		if !slices.ContainsFunc(open, func(i api.OpenInvitation) bool { return i.ID == id }) {
			return nil, api.UnknownInvitation(id)
		}
		named[id] = true
	}
	return slices.DeleteFunc(open, func(i api.OpenInvitation) bool { return !named[i.ID] }), nil
}

// invitationID returns the ID of an invitation, given either its ID or its code.
func invitationID(text string) (string, error) {
	if !invite.IsCode(text) {
		return strings.ToLower(text), nil
	}

	code, err := invite.Parse(text)
	if err != nil {
		return "", err
	}
	return code.ID(), nil
}
