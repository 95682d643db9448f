package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Join redeems the code in text, which invite.ParseTyped describes, and returns the name of the
// inviting node. With a worker token, the agent then restarts once its tasks have finished, or
// interrupts them if now is set.
func (i *Invitations) Join(text string, now bool) (pool string, err error) {
	typed, err := invite.ParseTyped(text)
	if err := cmp.Or(err, i.unable); err != nil {
		return "", err
	}

	i.joining.Lock()
	defer i.joining.Unlock()

	guest := &invite.Guest{
		Name:       i.cfg.Name,
		File:       i.cfg.Rotation.File,
		Dial:       i.conns.Port.Dial,
		IsUnasked:  true,
		LAN:        i.cfg.Agent.LAN(),
		Interfaces: i.cfg.Agent.Interfaces(),
	}

	// A host that can't be moved doesn't look for the envelope of a short code.
	i.cfg.Rotation.Reload()
	if !i.cfg.Rotation.IsReplaceable() {
		return i.confirmJoined(guest.Recall(typed))
	}

	if len(typed.Hosts) == 0 {
		typed.Hosts = i.cfg.Agent.Seeds()
	}
	code, err := guest.Find(i.conns.Context, typed)
	if err != nil {
		return "", err
	}
	if err := i.checkJoinable(code); err != nil {
		return "", err
	}

	if pool, err = guest.Join(i.conns.Context, code); err != nil {
		return "", err
	}

	if code.Worker {
		i.cfg.Agent.RestartAsWorker(now)
	} else {
		i.cfg.Rotation.Reload()
	}
	return pool, nil
}

// checkJoinable returns the reason why this agent, whose secret is replaceable, must not redeem code.
func (i *Invitations) checkJoinable(code *invite.Code) error {
	inviter, isMember := i.conns.Pool.Member(code.Node)

	switch {
	case isMember && inviter.Status.Present():
		return errors.New("this invitation was created on this host; hint: run the command on the host that you want to add")
	case code.Cluster != i.cfg.Cluster:
		return fmt.Errorf("the invitation is for the cluster %q, but this agent is in %q; hint: restart it with -cluster %s", code.Cluster, i.cfg.Cluster, tasks.QuoteWord(code.Cluster))
	case i.cfg.Agent.HasKeepers():
		return invite.ErrKeeper
	case code.Worker:
		return i.cfg.Agent.CheckToken()
	}
	return nil
}

// confirmJoined handles an invitation on an agent whose secret isn't replaceable. It checks that the
// agent is already in the inviting node's pool, with the rights that code grants, and returns that
// node's name. code is nil for a short code that this host hasn't used.
func (i *Invitations) confirmJoined(code *invite.Code) (pool string, err error) {
	if code == nil {
		return "", invite.AlreadyShared(i.cfg.Rotation.File)
	}

	inviter, known := i.conns.Pool.Member(code.Node)
	if !known {
		return "", invite.AlreadyShared(i.cfg.Rotation.File)
	}

	file := tasks.QuoteWord(i.cfg.Rotation.File)
	remedy := fmt.Sprintf("stop the agent, move %s away, run SCAGENT_SECRET_FILE=%s scagent join -code CODE, and start the agent again", file, file)

	if err := i.checkAcceptedBy(code.Node); err != nil {
		i.cfg.Logger.Debug("agent: the inviting host didn't confirm the secret", logs.Quoted("name", inviter.Name), "err", err)
		return "", fmt.Errorf("this host already has a secret, but can't reach the inviting host %q with it; hint: if that host has a new secret, %s", inviter.Name, remedy)
	}

	if own := i.cfg.Access.Keys.Chain().Current(); !code.Grants(own) {
		return "", fmt.Errorf("the invitation is for %s, but this host already has %s; hint: to change that, %s", invite.Rights(code.Worker), invite.Rights(!own.Full()), remedy)
	}
	return inviter.Name, nil
}

// checkAcceptedBy sends a request to node to check that it currently accepts this node's secret.
// The member list can't tell us that, because it lags behind when a secret is replaced.
func (i *Invitations) checkAcceptedBy(node string) error {
	if node == i.cfg.Identity.ID {
		return nil
	}

	ctx, cancel := context.WithTimeout(i.conns.Context, 2*rotation.Timeout)
	defer cancel()

	// An idle connection could date from a secret that this node has replaced since.
	fresh := &http.Client{Transport: &http.Transport{DialContext: i.conns.DialHTTP, DisableKeepAlives: true}}
	res, err := i.conns.Request(ctx, fresh, http.MethodHead, node, rotation.Path)
	if err != nil {
		return err
	}
	return res.Body.Close()
}
