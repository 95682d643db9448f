// Package hook runs commands when events happen. It is no part of the stable API, except for the types that this
// exposes.
//
// A Hook is a pattern for the names of events and a command line for the shell. The command gets
// the event as a line of JSON on its standard input, and the short parts of it in its environment
// (env.go). Its output goes to the agent's log.
//
// # Which command runs when
//
// Each hook has its own subscription to the agent's events, and runs its command for one event
// after the other, in their order. At most Config.MaxRunning hooks run at once; the others wait.
// A hook that is slower than its events loses the oldest of them, which is counted and logged.
// Nothing else waits for it.
//
// The first hook whose pattern matches answers a request (Answer): the standard output of its
// command is the reply. Requests are not queued. Config.MaxRunning commands run at once for
// requests, in addition to those for events, and a further request is rejected. The hook that
// answers does not run a second time when it reads the request as an event. Other hooks that
// match do.
//
// # Restarts
//
// An agent that restarts receives the last ten seconds of events to all again, see package bus.
// So before a command starts, its hook records the number of the event for that sender
// (positions.go). After a restart the hook skips the events up to that number, even if the
// command failed or was killed, and runs for the later ones.
//
// Other events that were waiting for a hook are lost. A hook that is closed logs all that wait
// (dropped.go), because it can't know whether the agent will be back within ten seconds.
//
// A hook is identified by its pattern and command, so reordering hooks changes nothing, and an
// edited hook is a new one. A sender that restarts counts as a new sender. The agent's own events,
// including those about members and tasks, are never received twice and are not recorded.
//
// The file is not synced, because a busy disk would delay each command. It survives a crash of the
// agent, but a power cut can lose the newest positions. If the file cannot be read or written,
// hooks run as if it were empty.
//
// # Limits
//
// A command runs as the agent's user, in the directory where the agent was started, with the
// agent's environment except the variables that begin with SCAGENT_. Other nodes choose the
// contents of events. They become values in the environment and standard input, and never part of
// the line that the shell reads.
//
// A command that misbehaves harms neither the agent nor other hooks:
//
//   - After Config.Timeout its process group gets SIGTERM. After another Config.Grace it is
//     killed, with all processes that it started.
//   - Processes that it leaves running end with it, see package process. They also end with the
//     agent and, if Config.Nets are from a supervisor, even if the agent is killed.
//   - The log gets at most outputBytes of the output of each run, and after lineBurst lines only
//     lineRate a second. The rest is read slowly and counted.
//   - After a warning about a failure, further failures and their output are counted but not
//     logged until the command has succeeded.
//
// If a command causes an event that its own hook matches, it runs again and again, one run at a
// time. The package cannot distinguish such an event from others.
package hook
