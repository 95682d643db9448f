// Package agent makes a Go program a member of a pool of machines. The program can offer its
// functions to the other members, call theirs, and run commands on them. It needs no server and no
// database.
//
// # The life of an agent
//
// Most programs need only [EmbeddedConfig], [New], [Agent.Handle], [Agent.Start] and [Agent.Stop],
// together with a function from [tasks.NewFunc]:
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
// Start does not wait for other members. Use [Agent.AwaitMembers] to wait for them, or
// [Agent.WatchMembers] to see them come and go. If the agent can't join through Config.Join,
// [Agent.JoinError] says why.
//
// Always end an agent with Stop. The agent doesn't catch termination signals, so the program must
// handle SIGTERM, which docker stop and systemctl stop send. Stop lets running tasks finish until
// its context ends, hands the rest to other workers, and leaves the pool. Give it a new context
// with a timeout, not one that a signal has already cancelled. A stopped agent cannot start again.
//
// # Call, Enqueue or Submit
//
// Use [tasks.Func.Call] if the caller waits for the result, as a request handler does. It is the
// fastest of the three. Nothing is stored, and the call ends with its context.
//
//	small, err := resize.Call(ctx, a, tasks.Any(), photo)
//
// Use [tasks.Func.Enqueue] if the work must be done even if this program stops, such as sending an
// email. It returns when the job is on disk. A job can be unique or delayed, and [Every] repeats
// one on a schedule.
//
//	job, err := resize.Enqueue(ctx, a, photo, tasks.JobOptions{Key: photo.Name})
//	small, err := job.Wait(ctx) // optional
//
// Use [Agent.Submit] to run a command instead of a function, or to run one task on several workers.
// It returns a Run, which the command line calls a job, and which yields the results as the tasks
// end.
//
//	run, err := a.Submit(ctx, tasks.Submission{Task: task, Target: tasks.All(), Options: tasks.DefaultOptions()})
//	for result := range run.Results(ctx) { … }
//
// With all three, a task whose worker is lost runs again elsewhere, unless its target ties it to
// that worker, as tasks.All does. Make functions safe to repeat, or set
// tasks.CallOptions.AtMostOnce (with Submit, set tasks.Options.Attempts to 1).
//
// # Further uses
//
//   - [Agent.Jobs] submits a command with its files (see [JobSpec]), and waits for, retries and
//     fetches jobs as the command line does.
//   - [Agent.OpenBatch] runs a long list of tasks with bounded memory.
//   - [Agent.Send] and [Agent.On] pass events between members.
//   - [Agent.Use] adds middleware around registered functions, for example for tracing.
//   - [Agent.Page] serves scagent's web page from the program's own HTTP server.
//   - [RunShipped] uploads the program along with its calls, so that ordinary agents can run its
//     functions.
//   - [RunHelper] is for programs that run commands or JavaScript as a worker.
//   - Package [github.com/scagent/scagent/agent/agenttest] starts a pool inside a test.
//
// The other methods of Agent are for programs that manage a pool, such as the scagent command. The
// guide in docs/guide/library.md has more examples.
//
// # Stored jobs and keepers
//
// By default, a job is stored by the agent that submitted it, and its tasks start only while that
// agent, or another copy of the program on the same host, is running. A pool can instead have
// keepers: always-on hosts that store and manage the jobs of Enqueue, Every and [Jobs] for all
// members. See docs/operate/keepers.md.
//
// # Trust
//
// By default, an agent uses the same secret as the user's scagent commands, and Start creates that
// secret if it is missing. The agent therefore joins the user's pool, and no other host until that
// host has the secret: pair the hosts with "scagent invite", or give them all one file in
// Config.SecretFile. Config.Cluster keeps a program out of the user's pool, and Config.Open trusts
// every host on the LAN instead.
//
// An agent with [EmbeddedConfig] runs nothing but its own functions, whereas one with
// [DefaultConfig] lets members run any command.
package agent

// The rest of this file is for those who change the package.
//
// An Agent opens one port (agent/port), connects to other nodes (agent/internal/reach), joins the
// pool (membership), runs the tasks of other nodes (tasks/worker) and submits tasks to them
// (tasks/master). It connects these parts (start.go) and owns their lifetimes.
//
// # The path of a task
//
//	Submit (task_submit.go) ─▶ tasks/master ─▶ link (tasks/wire) ─▶ tasks/worker ─▶ tasks/runner
//
// A link is the connection between a master and a worker. start_tasks.go connects the master and
// the worker to the links.
//
// The command line enters through the local API: the handler of POST /v1/tasks
// (agent/api/server/submit.go) calls the job service (agent/internal/jobs), which passes the job to
// the keepers or to this agent's queue.
//
// Members of the pool become workers of the master (pool_members.go). If a worker has no link yet,
// the master announces the job to it with a single packet (agent/internal/reach). Large files and
// values are transferred over HTTP on the same port (agent/internal/content).
//
// # Parts
//
// Some methods of Agent belong to embedded types: queue handles the tasks that were submitted to
// this agent (task_queue.go), and events handles the pool's events (events.go). Both share the
// agent's lifecycle state (agent_lifetime.go).
//
// Other types each look after one thing: the document that describes this node to the pool
// (pool_document.go), the secret (agent/internal/rotation), and copies of the state directory
// (state_copied.go). agent/internal/admission lets hosts in, agent/internal/removal shuts them out,
// and agent/internal/bench measures the pool. Each of these three declares an interface Agent,
// which an adapter implements (access_invitations.go, access_removals.go, pool_bench.go).
// agent/internal/state stores the identity and the settings, and agent/internal/host provides the
// runners and resources.
//
// # Start and end
//
// start.go lists the steps of a start, from the state directory up to the hooks. Close closes the
// parts from the top down, and each part ends its own goroutines. Only three kinds of user code can
// outlive Close: a runner that ignores its context, a function passed to Answer, and a function
// passed to On.
//
// # Jobs and keepers
//
// Func.Enqueue and Every submit through the job service (job_enqueue.go), so their jobs reach the
// keepers in the same way as jobs from the command line.
//
// Together, the keepers run one extra member, named "pool". Comments call it the pool member. It is
// an ordinary Agent with the master role, whose journal and files agent/internal/keeper replicates.
// The leader of the keepers starts it inside its own process (keepers.go), so to masters and
// workers, a new leader looks like a restart of that member.
//
// # The local API
//
// The type backend (api_backend.go, job_backend.go) serves the local HTTP API (agent/api/server) and
// the job service. A method that only they call belongs to backend, not to Agent.
//
// # Trust
//
// access.go decides at the start who may connect. access_routes.go lists the HTTP routes of the
// port, each with the nodes that may call it.

// Files are named TOPIC_SUBJECT.go, and tests likewise. TOPIC.go, if it exists, is the place to
// start. Tests of whole agents are in agent/internal/scenarios, unless they need the agent's
// private state.
//
//	agent    the type Agent: its lifetime, description, version and log
//	config   Config and its checks
//	build    the parts that a small build leaves out
//	start    the steps of a start
//	program  an agent in a user's program: its copies on a host, taking over their jobs, its errors
//	state    the state directory: copies of it, earlier names of the host
//	access   who may connect: the secret, the routes of the port, invitations, neighbours, removals
//	pool     the members, this node's document, the load of workers, benchmarks
//	events   events between nodes
//	api      the local HTTP API: its listeners, its backend, the services behind single routes
//	task     this agent's queue: submission, owners, shipped programs
//	job      jobs wherever they are kept: the type Jobs, Enqueue, schedules, waiting for other jobs
//	files    the master's stored files; inputs from earlier jobs
//	temp     files that stay on workers, and recreating lost ones
//	worker   this host as a worker: availability, pauses, images, the exit when idle
//	keepers  the keepers' pool member; the keepers that this host remembers
//	sim      simulations with random faults
