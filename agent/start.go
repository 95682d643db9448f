package agent

import (
	"context"
	"time"

	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/tasks/exec/supervisor"
)

// open opens the parts from the bottom up. If a step fails, Close releases the parts that are open by then.
func (a *Agent) open(ctx context.Context) error {
	a.started = time.Now()

	steps := []func(context.Context) error{
		// The state directory and its contents: startstate.go.
		a.openHome,
		a.openIdentity,
		a.restoreSettings,
		a.openHistory,

		// The secret or the certificates: access.go.
		a.openAccess,

		// The ports: startnetwork.go. They open before other nodes know of this agent, so that an agent
		// whose port is taken never appears in the pool.
		a.listenHTTP,
		a.serveMetrics,
		a.openPort,
		a.openConnector,

		// The parts that store, run and submit tasks: starttasks.go.
		a.openContents,
		a.openJournal,
		a.openWorker,
		a.openMaster,
		a.openOwners,
		a.findIdleQueues,
		a.openHub,

		// Other nodes know of this agent from here on: startpool.go.
		a.openPool,
		a.openBeacon,

		// The agent accepts tasks.
		a.openQueue,
		a.openAPI,
		a.watchNetwork,
		a.watchIdleness,

		// Hooks start last, because they can use the API.
		a.openHooks,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// openHooks starts the commands that receive events.
func (a *Agent) openHooks(context.Context) error {
	a.hookEnv = func() []string {
		return append(a.local.environ(a.home), "SCAGENT_NODE="+a.name, "SCAGENT_NODE_ID="+a.id.ID)
	}
	a.hookSupervisor = supervisor.Config{
		Root:   a.home.Path("hooks"),
		Mark:   hook.Mark,
		Helper: a.cfg.onRealNetwork(),
		Logger: a.logger,
	}

	return a.setHooks(a.cfg.Hooks, a.cfg.HookTimeout, 0)
}
