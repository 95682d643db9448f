// Package agent makes a Go program a member of a pool. The program can offer its functions to the other members, call
// theirs, and run commands on them. It needs no server and no database.
//
// # The life of an agent
//
// Most programs need only [New], [Agent.Handle], [Agent.Start] and [Agent.Stop]:
//
//	var resize = tasks.NewFunc("resize", func(ctx context.Context, in Photo) (Photo, error) { … })
//
//	cfg := agent.EmbeddedConfig()
//	cfg.Join = []string{"tracker.host"} // not needed on one LAN
//
//	a, err := agent.New(cfg)
//	err = a.Handle(resize) // before Start, in the programs that run the function
//	err = a.Start(ctx)
//	…
//	err = a.Stop(stopCtx)
//
// Start does not wait for other members. [Agent.WatchMembers] follows those that the agent finds, and [Agent.JoinError] says why
// Config.Join has not succeeded yet.
//
// Always end an agent with Stop, also on SIGTERM, which docker stop and systemctl stop send. The agent catches no signals
// itself. Stop lets running tasks finish until its context ends, hands the rest to other workers, and
// leaves the pool. So give it a new context with a timeout, and not one that a signal has already cancelled. Drain, Leave
// and Close are the single steps of Stop. A stopped agent cannot start again.
//
// # Call, Enqueue or Submit
//
// Use [tasks.Func.Call] if the caller waits for the result, as the handler of a request does. It is the fastest of the three.
// Nothing is stored, and the call ends with its context.
//
//	small, err := resize.Call(ctx, a, tasks.Any(), photo)
//
// Use [tasks.Func.Enqueue] if the work must be done even if this program stops, as for a mail. It returns when the job is on
// disk. A job can be unique or delayed, and [Every] repeats one.
//
//	job, err := resize.Enqueue(ctx, a, photo, tasks.JobOptions{Key: photo.Name})
//	small, err := job.Wait(ctx) // optional
//
// Use [Agent.Submit] for a command instead of a function, or for one task on several workers. Results arrive as the tasks end.
//
//	run, err := a.Submit(ctx, tasks.Submission{Task: task, Target: tasks.All(), Options: tasks.DefaultOptions()})
//	for result := range run.Results(ctx) { … }
//
// With all three, a task whose worker is lost runs again elsewhere. Make functions safe to repeat, or set
// tasks.CallOptions.AtMostOnce.
//
// # Further uses
//
//   - [Agent.OpenBatch] runs a long list of tasks with bounded memory.
//   - [Agent.Jobs] submits commands with files, and follows, retries and fetches jobs as the command line does.
//   - [Agent.Send] and [Agent.On] pass events between members.
//   - [RunShipped] sends the program along with its calls, so that plain agents can run its functions.
//   - Package [github.com/scagent/scagent/agent/agenttest] starts a pool inside a test.
//
// The other methods of Agent are for programs that manage a pool, such as the command scagent.
//
// # Trust
//
// Without a secret, every host on the LAN may call the functions that an agent offers. Set Config.SecretFile to admit only
// the hosts that have the same file. An agent with [EmbeddedConfig] runs nothing but its own functions.
package agent

// The rest of this file is for those who change the package.
//
// An Agent opens one port (agent/port), connects to other nodes (agent/internal/reach), joins the
// pool (membership), runs the tasks of other nodes (tasks/worker) and submits tasks to them
// (tasks/master). It connects these parts (start.go) and owns their lifetimes.
//
// # The path of a task
//
//	Submit (task_queue.go) ─▶ tasks/master ─▶ link (tasks/wire) ─▶ tasks/worker ─▶ tasks/runner
//
// The command line enters through the local API: the handler of POST /v1/tasks (agent/api/server/submit.go) calls the job
// service (agent/internal/jobs), which passes the job to the keepers or to this queue. start_tasks.go connects the master
// and the worker to the links.
//
// Members of the pool become workers of the master (pool_members.go). A run is announced by
// gossip to the workers without a link (agent/internal/reach). Large contents travel over HTTP on the same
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
// Func.Enqueue and Every submit through the job service (job_enqueue.go), so their jobs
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

// Files are named TOPIC_SUBJECT.go, and tests likewise. TOPIC.go, if it exists, is the place to start.
// Tests of whole agents are in agent/internal/scenarios, unless they need the agent's private state.
//
//	agent    the type Agent: its lifetime, description, version and log
//	config   Config and its checks
//	build    the parts that a small build leaves out
//	start    the steps of a start
//	program  an agent in a user's program: its copies on a host, the caretakers of their jobs, its errors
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
//	sim      simulations with random faults
