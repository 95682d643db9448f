// Package supervisor makes sure that no process and no directory of an agent's tasks remains when the agent has
// ended, or was killed. It is no part of the stable API.
//
// Each agent that is a worker or has hooks has a supervisor process, which ps shows as
// "scagent __supervisor". The processes of hooks count as those of tasks here.
//
// # While the agent runs
//
// Open makes a new directory below Config.Root, for the work directories of this start of the
// agent. It also calls process.OpenNets, which keeps track of the processes of the tasks. Then it
// starts the program again as a helper, the supervisor process.
//
// The supervisor process waits for the end of a pipe whose other end only the agent has. It does
// nothing else, so tasks do not wake it. It has its own session and ignores the signals that end
// agents. It does not have the agent's output open, so a reader of that output notices when the
// agent ends. If the supervisor process is killed, the agent starts another one.
//
// # When the agent is killed
//
// The pipe ends. The supervisor process kills the processes of the tasks, removes the work
// directories, and exits. When the agent ends by itself, Close kills and removes them, and then
// kills the supervisor process.
//
// # When both are killed
//
// The directory remains, with a record that identifies the processes. The next Open with the same
// Config.Root does the work of the supervisor process for each such directory. The caller of Open
// must have the lock of the state directory. The supervisor process of a dead agent may still be
// at work at the same time.
//
// There is no supervisor process on windows, nor in programs that do not call agent.RunHelper.
// There the next start of the agent removes what is left.
//
// # On a full disk
//
// Open removes the empty directories in Config.Reserve, and then those of dead agents, until there is
// room for its own. Close makes the reserve again.
package supervisor
