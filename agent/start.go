package agent

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/tasks/exec/supervisor"
)

// open builds the parts, and then starts them. If a step fails, Close releases the parts that are open by then.
func (a *Agent) open(ctx context.Context) error {
	a.started = time.Now()

	for _, do := range slices.Concat(a.buildSteps(), a.startSteps()) {
		if err := do(ctx); err != nil {
			return err
		}
		afterStep(a)
	}
	return nil
}

type step func(context.Context) error

// buildSteps create the parts from the bottom up, and restore their state. They start no goroutine or timer that uses
// another part, because that part may not exist yet; see package startup.
func (a *Agent) buildSteps() []step {
	return []step{
		// The state directory and its contents: start_state.go.
		a.openHome,
		a.openIdentity,
		a.rememberNames,
		a.restoreSettings,
		a.openHistory,

		// The secret or the certificates: access.go.
		a.openAccess,

		// The ports: start_network.go. They open before other nodes know of this agent, so that an agent
		// whose port is taken never appears in the pool.
		a.listenHTTP,
		a.serveMetrics,
		a.openPort,
		a.openConnector,

		// The parts that store, run and submit tasks: start_tasks.go.
		a.openContents,
		a.openJournal,
		a.openWorker,
		a.openMaster,
		a.openOwners,
		a.findIdleQueues,
		a.openHub,
		a.openSiblings,
		a.openSchedules,

		// The parts that find other nodes: start_pool.go.
		a.openPool,
		a.openBeacon,
	}
}

// startSteps returns the steps that start the parts. They run after buildSteps, so each part may
// use all others.
func (a *Agent) startSteps() []step {
	return []step{
		a.yieldToNewerKeeper,

		// Other nodes know of this agent from here on.
		a.startPool,
		a.startBeacon,

		// Stored tasks continue, and the agent accepts new ones.
		a.exposeParts,
		a.startTasks,
		a.startQueue,
		a.startAPI,
		a.startSiblings,
		a.watchNetwork,
		a.watchIdleness,
		a.watchNeighbours,
		a.watchKeepersForTwins,
		a.shareSchedules,

		// Hooks start last, because they can use the API.
		a.startHooks,
	}
}

// exposeParts enables the methods that need the agent's parts, but not a running agent.
func (a *Agent) exposeParts(context.Context) error {
	a.hasParts.Store(true)
	return nil
}

// afterStep is called after each step of a start. Only tests change it.
var afterStep = func(*Agent) {}

// startHooks starts the commands that receive events.
func (a *Agent) startHooks(context.Context) error {
	a.hookEnv = func() []string {
		return append(a.local.environ(a.home), "SCAGENT_NODE="+a.name, "SCAGENT_NODE_ID="+a.id.ID)
	}
	a.hookSupervisor = supervisor.Config{
		Root:   a.home.Path("hooks"),
		Mark:   hook.Mark,
		Helper: a.cfg.onRealNetwork(),
		Logger: a.logger,
	}
	if !a.cfg.Temporary {
		a.hookPositions = a.home.Path("hook-positions")
	}

	return a.setHooks(a.cfg.Hooks, a.cfg.HookTimeout, 0)
}
