package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/fleet"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/worker"
)

func (a *Agent) fleetService() *fleet.Service {
	return &fleet.Service{
		Conns:   a.conns,
		Members: a.directory.Members,
		Submits: a.access.Submits(),
		Refusal: a.refusalOfRemoteChanges(),
		Log:     a.logger,
		Apply:   a.applyRemoteChange,
	}
}

// ChangeHosts serves /v1/hosts.
func (b backend) ChangeHosts(ctx context.Context, r api.HostsRequest) ([]api.HostOutcome, error) {
	if err := b.running(); err != nil {
		return nil, err
	}
	return b.fleetService().Change(ctx, r)
}

// refusalOfRemoteChanges returns why other members may not change this host, or nil if they may.
func (a *Agent) refusalOfRemoteChanges() error {
	const remedy = "hint: run the command on that host, without -on"
	if a.cfg.Guest {
		return errors.New("it is a guest, so only its owner can change it; " + remedy)
	}
	if a.cfg.Policy.Check(&tasks.Task{Kind: tasks.Command}) != nil {
		return errors.New("its policy forbids commands, and therefore remote changes too; " + remedy)
	}
	return nil
}

func (a *Agent) applyRemoteChange(ctx context.Context, c api.HostChange) (*api.Availability, error) {
	if err := a.running(); err != nil {
		return nil, err
	}

	switch {
	case c.Drain:
		return nil, a.health.DrainRemotely(ctx)
	case c.Data != nil:
		return nil, a.ChangeData(*c.Data)
	}

	availability, err := a.changeRemoteAvailability(*c.Available)
	if err == nil && c.Available.Now {
		err = a.awaitStoppedTasks(ctx)
	}
	return &availability, err
}

// awaitStoppedTasks returns when the tasks that were asked to stop have ended.
func (a *Agent) awaitStoppedTasks(ctx context.Context) error {
	const poll = 100 * time.Millisecond
	for a.worker != nil && slices.ContainsFunc(a.worker.List(), func(l worker.Listed) bool { return l.Stopping }) {
		if !wake.Wait(ctx, time.After(poll)) {
			return fmt.Errorf("wait for the stopped tasks: %w", ctx.Err())
		}
	}
	return nil
}
