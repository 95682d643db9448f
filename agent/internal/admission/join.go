package admission

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// redeemed records the invitation code through which an agent obtained its secret.
type redeemed struct {
	code string
	pool string // the name of the inviting node
}

// Join redeems the invitation code in text, and returns the name of the inviting node. An agent in
// an open pool then restarts with the secret once its tasks have finished, or interrupts them if
// now is set.
func (i *Invitations) Join(text string, now bool) (pool string, err error) {
	code, err := invite.Parse(text)
	if err != nil {
		return "", err
	}
	if i.cfg.Access.Secured() {
		return i.confirmJoined(code)
	}

	pool, err = i.redeem(code)
	if err != nil {
		return "", err
	}
	i.secure(now) // even on a repeated call, since the user may no longer want to wait
	return pool, nil
}

// redeem exchanges code for the pool's secret, and stores the secret for the agent's next start. It
// returns the name of the inviting node. Redeeming the same code again does nothing.
func (i *Invitations) redeem(code *invite.Code) (pool string, err error) {
	earlier := i.redeemed.Load()
	own := code.Node == i.cfg.Identity.ID
	hasSecret := earlier != nil || i.waits.Load() != nil

	switch err := i.checkAble(); {
	case earlier != nil && earlier.code == code.Text():
		return earlier.pool, nil
	case own && hasSecret:
		return i.cfg.Name, nil
	case own:
		return "", errors.New("this invitation was created on this host; hint: run the command on the host that you want to add")
	case hasSecret:
		return "", errors.New("this host has already accepted another invitation; hint: try again after its tasks have finished and its agent has restarted")
	case err != nil:
		return "", err
	case code.Cluster != i.cfg.Cluster:
		return "", fmt.Errorf("the invitation is for the cluster %q, but this agent is in %q; hint: restart it with -cluster %s", code.Cluster, i.cfg.Cluster, tasks.QuoteWord(code.Cluster))
	case code.Worker && !i.cfg.Agent.OnlyWorks():
		return "", errors.New("the invitation is only for a worker, but this host isn't a worker or has submitted tasks; hint: create an invitation without -worker")
	}

	pool, err = code.Join(i.cfg.Name, i.cfg.NewSecretFile, i.conns.Port.Dial)
	if err != nil {
		return "", err
	}
	i.redeemed.Store(&redeemed{code: code.Text(), pool: pool})
	return pool, nil
}

// confirmJoined handles an invitation on an agent that already has a secret. It checks that the
// agent is already in the inviting node's pool, with the rights that code grants, and returns that
// node's name.
func (i *Invitations) confirmJoined(code *invite.Code) (pool string, err error) {
	file := tasks.QuoteWord(i.cfg.SecretFile)
	remedy := fmt.Sprintf("stop the agent, move %s away, run SCAGENT_SECRET_FILE=%s scagent join CODE, and start the agent again", file, file)

	inviter, known := i.conns.Pool.Member(code.Node)
	if !known {
		return "", fmt.Errorf("this host is already in a pool with a secret; hint: to leave that pool for good, %s", remedy)
	}

	i.awaitSecretFile()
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
