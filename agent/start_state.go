package agent

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
)

// homeEnv returns the environment in which an agent looks for its directories, or nil for the
// process's own. Only tests change it.
var homeEnv = func(*Config) *home.Env { return nil }

// openHome claims the state directory, and finds the secret.
func (a *Agent) openHome(context.Context) (err error) {
	switch {
	case a.term != nil:
		a.home, err = home.Temporary(a.term.TempDir())
	case a.cfg.Temporary:
		a.home, err = home.Temporary("")
	case a.unlisted:
		a.home, err = home.Unlisted(a.cfg.StateDir)
	default:
		// The secret tells which directories belong to this service.
		if err := a.findSecret(a.cfg.StateDir); err != nil {
			return err
		}
		return a.claimHome()
	}

	if err != nil {
		return err
	}
	return a.findSecret(a.home.StateDir)
}

func (c *Config) homeEnv() *home.Env { return cmp.Or(homeEnv(c), home.OSEnv()) }

// claimHome reserves this agent's number on the host, and a persistent state directory.
func (a *Agent) claimHome() (err error) {
	o := home.Options{
		Env:      a.cfg.homeEnv(),
		StateDir: a.cfg.StateDir,
		Group:    a.cfg.APIGroup,
		Owner:    a.cfg.owner(),
		Distance: distance,
		Queued:   state.CountQueued,
		Fit:      a.fitOf,
		IsHere:   isHere,
	}

	if o.Owner.Program != home.Command {
		if a.services, err = state.NewServices(a.secrets, *o.Owner, a.cfg.SecretFile, a.ownFunctions()); err != nil {
			return err
		}
		o.Services = a.services
	}

	a.home, err = home.Claim(o)
	return err
}

// markLeaving tells other processes that the state directory is about to be free. It does nothing
// if the agent is going to restart with the same directory.
func (a *Agent) markLeaving() {
	if a.running() == nil && a.cfg.StopsWithin > 0 && !a.StartsAgain() {
		a.home.MarkLeaving(a.cfg.StopsWithin + a.LongestGrace())
	}
}

// openIdentity sets the id and the name of the node.
func (a *Agent) openIdentity(context.Context) (err error) {
	if a.term != nil {
		a.id = poolIdentity(a.term)
	} else {
		a.id, err = state.LoadIdentity(a.home.StateDir)
	}
	if err != nil {
		return err
	}

	a.name = cmp.Or(a.cfg.Name, hostName(a.home.N))
	a.queue.owner = tasks.OwnerName(nameOf(nil), a.name)
	return nil
}

// restoreSettings restores the values that were set at run time before this start.
func (a *Agent) restoreSettings(context.Context) (err error) {
	keep := a.cfg.KeepSettings && !a.cfg.Temporary
	a.settings, err = state.OpenSettings(a.home, keep, a.cfg.Data, a.logger)
	if err != nil {
		return err
	}

	a.restoreAvailability()
	return nil
}

// openHistory opens the file of Config.History.
func (a *Agent) openHistory(context.Context) (err error) {
	if a.cfg.History == "" {
		return nil
	}

	first := history.Event{Node: a.id.ID, Boot: a.id.Boot}
	if a.cfg.has(membership.RoleWorker) {
		first.Slots = a.cfg.Slots
		for _, k := range []tasks.Kind{tasks.Command, tasks.File, tasks.Function, tasks.Git, tasks.JS, tasks.Node, tasks.Python} {
			if a.cfg.Policy.Allows(k) {
				first.Kinds = append(first.Kinds, k)
			}
		}
	}

	a.history, err = history.Open(a.cfg.History, a.cfg.Logger, first)
	return err
}
