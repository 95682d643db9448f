// Package agent is scagent as a library: a node of the pool inside a program.
//
// An Agent opens one port (agent/port), connects to other nodes (agent/internal/reach), joins the
// pool (membership), runs the tasks of other nodes (tasks/worker) and submits tasks to them
// (tasks/master). It connects these parts (start.go) and owns their lifetimes.
//
//	a, err := agent.New(agent.EmbeddedConfig())
//	…
//	a.Handle(resize)                  // a function made with tasks.NewFunc
//	err = a.Start(ctx)
//	defer a.Close()
//	out, err := resize.Call(ctx, a, tasks.Any(), in)
//
// # The path of a task
//
//	Submit (task_queue.go) ─▶ tasks/master ─▶ link (tasks/wire) ─▶ tasks/worker ─▶ tasks/runner
//
// The command line enters through the local API: the handler of POST /v1/tasks (agent/api/server/tasks.go) calls the same
// methods. start_tasks.go connects the master and the worker to the links.
//
// Members of the pool become workers of the master (pool_members.go). Tasks for many nodes
// are announced by gossip (agent/internal/reach). Large contents travel over HTTP on the same
// port (agent/internal/content).
//
// # Parts
//
// Some methods of Agent belong to embedded types: queue has the tasks that were submitted
// here (task_queue.go), and events those of the pool (events.go). Both share its state
// (agent_lifetime.go). Other types watch over a part: the document (pool_document.go), the secret
// (agent/internal/rotation), and copies of the state directory (state_copied.go). agent/internal/admission lets hosts in,
// agent/internal/removal shuts them out, and agent/internal/bench measures the pool. Each of these three declares an
// interface Agent, which an adapter implements (access_invitations.go, access_removals.go, pool_bench.go).
// agent/internal/state has the identity and the settings, and agent/internal/host the runners and resources.
//
// # Start and end
//
// start.go lists the steps of a start, from the state directory up to the hooks. Close closes the parts
// from the top down, and each part ends its own goroutines. Only three kinds of user code can outlive
// Close: a runner that ignores its context, an answer to an event, and a function of On.
//
// # Jobs and keepers
//
// Func.Enqueue and Every submit through the local API inside the process (job_enqueue.go), so their jobs
// reach the keepers as those of the command line do.
//
// The keepers run a further member together, named pool. It is an ordinary Agent with the role master,
// whose journal and files agent/internal/keeper replicates. The leader starts it inside its own process
// (keepers.go), so masters and workers see a new leader as a restart of that member.
//
// # The local API
//
// An adapter (api_backend.go) makes an Agent the backend of the local HTTP API (agent/api/server). The deprecated
// methods of Agent exist only for that API. New methods of this kind belong to the adapter.
//
// # Trust
//
// access.go sets the rules for connections at the start. access_routes.go lists the routes of the port, each
// with the nodes that may call it.
//
// An agent without a secret runs the tasks of every host on its network. Info has a
// sentence about who may run tasks, and as which user.
package agent

// Files are named TOPIC_SUBJECT.go, and tests likewise. TOPIC.go, if it exists, is the place to start.
//
//	agent    the type Agent: its lifetime, description, version and log
//	config   Config and its checks
//	build    the parts that a small build leaves out
//	start    the steps of a start
//	state    the state directory: copies of it, earlier names of the host
//	access   who may connect: the routes of the port, invitations, removals
//	pool     the members, this node's document, the load of workers, benchmarks
//	events   events between nodes
//	api      the local HTTP API: its listeners, its backend, the services behind single routes
//	task     this agent's queue: submission, owners, shipped programs
//	job      jobs wherever they are kept: the type Jobs, Enqueue, schedules, waiting for other jobs
//	files    the master's contents; inputs from earlier jobs
//	temp     files that stay on workers, and making lost ones again
//	worker   this host as a worker: availability, pauses, images, the exit when idle
//	keepers  the member pool; the keepers that this host remembers
//	metrics  tests of the metrics
//	sim      simulations with random faults
