// Package supervisor makes sure that an agent's tasks leave no processes or directories behind when
// the agent ends or is killed.
//
// An agent that is a worker has a supervisor process, which ps shows as "scagent __supervisor". An
// agent with hooks has a separate one for them. This package treats hooks like tasks.
//
// # While the agent runs
//
// Open creates a new directory below Config.Root, for the work directories of this run of the
// agent. It also calls process.OpenNets, which keeps track of the tasks' processes. Then it
// re-executes the binary as a helper, the supervisor process.
//
// The supervisor process waits for EOF on a pipe whose other end only the agent has. It does
// nothing else, so tasks don't wake it. It has its own session and ignores the signals that end
// agents. It doesn't have the agent's output open, so a reader of that output notices when the
// agent ends. If the supervisor process is killed, the agent starts another one.
//
// # When the agent is killed
//
// The pipe closes. The supervisor process kills the tasks' processes, removes the work directories,
// and exits. When the agent ends normally, Close does this cleanup itself, and then kills the
// supervisor process.
//
// # When both are killed
//
// The directory remains, with a record that identifies the processes. The next Open with the same
// Config.Root cleans up each such directory, as the supervisor process would have. The caller of
// Open must hold the lock on the state directory. A dead agent's supervisor process may still be
// cleaning up at the same time.
//
// There is no supervisor process on Windows, or in programs that don't call agent.RunHelper. In
// those cases, the next start of the agent removes what is left.
//
// # On a full disk
//
// To make space for its own directory, Open removes the empty directories in Config.Reserve, and
// then the directories of dead agents, until it succeeds. Close recreates the reserve.
package supervisor
