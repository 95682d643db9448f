// Package process starts programs, and kills them together with everything that they started.
//
// Run starts one program in its own process group, away from this process's terminal. It copies the
// output to the writers in the Spec, and returns when all of the program's processes have ended.
// That costs about as much as os/exec: there is usually no helper in between, and no polling. On
// Linux, a running program occupies a pidfd rather than a thread.
//
// # Topics
//
// Where a topic has several files, their names begin with it:
//
//	run       a program from its start to its exit
//	start     finding and starting a program
//	tracking  cgroups, brands and process groups
//	search    finding processes in /proc
//	stop      the grace period and the kill
//	limits    limits from the first instruction on
//	guest     low priorities on a shared host
//	usage     processor time and memory
//	streams   standard input, output and error
//	terminal  pseudo terminals
//	user      programs of another user
//	box       programs in namespaces
//	visit     commands of scagent exec
//
// # Which processes belong to a task
//
// A process may escape from its task by changing its session or parent, closing its files, or
// clearing its environment. When the main process exits by itself, the others have a second to end.
// Run then kills them, and lists their programs in Exit.Left. It finds them in up to four ways,
// from the cheapest to the most reliable:
//
//   - The process group, which receives SIGINT and SIGTERM.
//   - Marks (Spec.Marks), which are environment entries unique to the task. A process loses them by
//     executing a program with another environment, but not by changing its own.
//   - A brand, used where there are no cgroups. This is a number stored in a resource limit or
//     supplementary group before the program's first instruction. Child processes inherit it, and
//     the agent can read it.
//   - A cgroup, if the agent may create one. A process normally leaves it only with root's rights,
//     or by opening a session, as su and sudo do with pam_systemd. Such processes are found by their
//     marks, or as children of marked processes.
//
// OpenNets chooses the best method that the system allows. A Brood identifies all processes that
// one agent's tasks started, so that the supervisor process (package supervisor) or the next agent
// can kill them after the agent has died.
//
// # Guarantees
//
// The table shows which processes are killed when a task ends, is stopped or is killed, and when
// Brood.Kill is called for a dead agent.
//
//	                      cgroup   brand      marks alone   group alone
//	in its group          yes      yes        yes           yes
//	left the group        yes      yes        yes           no
//	own environment too   yes (1)  yes (1)    no            no
//	forks and exits       yes      mostly (2) no            no
//
// (1) Except for processes started by su, sudo or a login, which reset limits and groups, and may
// leave the cgroup. These keep the marks unless they also clear the environment.
//
// (2) A program can escape by forking and exiting constantly, so that none of its processes lives
// long enough to be examined.
//
// Cgroups need Linux 5.14 or later with cgroup v2 mounted, and an agent that may write to its own
// cgroup, for example as root or as a systemd service with Delegate=yes. Otherwise Linux uses
// brands, even in containers. Reading the marks of another user's processes needs CAP_SYS_PTRACE.
// Other Unix systems have only process groups. On Windows, each task has a job object, which its
// processes cannot leave.
//
// A brand is normally a limit. Setting it needs ptrace(2), which some sandboxes forbid, and
// CAP_SYS_RESOURCE if tasks run as another user. Where that isn't allowed, another user's tasks get
// an extra group as their brand, which id(1) shows, and tasks of the agent's own user have only
// marks.
//
// Processes that a service manager, cron or a container engine starts on request don't belong to
// the task. With a cgroup, neither do processes that are handed to a manager, as with systemd-run
// --scope, once they have also left the process group.
//
// # How a task is stopped
//
// The cause of the context selects the signals (see tasks.StopReason). Run sends SIGTERM to the
// group, preceded by SIGINT for an interrupt. It waits for Spec.Grace after each signal, and then
// kills all processes. Closing Spec.Kill kills them at once, even during a grace period. The grace
// period ends when the main process exits, unless Spec.GraceForGroup is set. With tasks.StopKill,
// and always on Windows, Run kills the processes without a grace period.
//
// # Limits
//
// The agent traces a new program so that it stops before its first instruction, and sets its limits
// there. If that isn't allowed, a helper process limits itself and then executes the program. See
// startLimited for the details.
package process
