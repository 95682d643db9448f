// Package hook runs commands when events happen.
//
// A Hook consists of a pattern for event names and a shell command. The command gets the event as a
// line of JSON on its standard input, and the event's short fields in its environment (env.go). Its
// output goes to the agent's log.
//
// # Which command runs when
//
// Each hook has its own subscription to the agent's events, and runs its command for one event at a
// time, in order. At most Config.MaxRunning hooks run at once, and the others wait. A hook that
// can't keep up never delays anything else. It loses its oldest events instead, and the loss is
// counted and logged.
//
// A request is answered by the first hook whose pattern matches (see Hooks.Answer), and the
// standard output of its command is the reply. Requests are not queued. Up to Config.MaxRunning
// commands run for requests, in addition to the commands for events, and further requests are
// rejected. Other matching hooks run for a request as for any event, but the hook that answers
// doesn't run a second time.
//
// # Restarts
//
// An agent that restarts receives the last ten seconds of broadcast events again (see package bus).
// Before a command starts, its hook therefore records the event's number and sender in a file
// (positions.go). After a restart, the hook skips that sender's events up to the recorded number,
// even if the command failed or was killed, and runs for the later ones.
//
// Any other events that were waiting for a hook are lost. When a hook is closed, it logs all of its
// waiting events (dropped.go), because it can't know whether the agent will be back within ten
// seconds.
//
// A hook is identified by its pattern and command, so reordering hooks changes nothing, and an
// edited hook is a new one. A sender that restarts is treated as a new sender. The agent's own
// events, including events about members and tasks, are never received twice and are not recorded.
//
// The file is not synced, because a busy disk would delay each command. It survives a crash of the
// agent, but a power cut can lose the newest positions. If the file can't be read or written, hooks
// run as if it were empty.
//
// # Limits
//
// A command runs as the agent's user, in the directory where the agent was started. It gets the
// agent's environment, except for the variables that begin with SCAGENT_. Other nodes control the
// contents of events, so these contents are passed only in the environment and on standard input,
// and never become part of the shell command.
//
// A command that misbehaves harms neither the agent nor other hooks:
//
//   - After Config.Timeout, its process group gets SIGTERM. After another Config.Grace, it is
//     killed along with all processes that it started.
//   - Processes that it leaves running are stopped when it ends (see package process). They also
//     end when the agent stops and, if Config.Nets comes from a supervisor, even when the agent is
//     killed.
//   - At most outputBytes of each run's output are logged. After a burst of lineBurst lines, only
//     lineRate lines a second are logged. The rest is counted, and output beyond outputBytes is
//     read slowly.
//   - After a warning about a failure, further failures of the same kind are only counted, and
//     their output is not logged, until the command has succeeded.
//
// If a command causes an event that its own hook matches, it runs again and again, one run at a
// time. The package can't distinguish such an event from others.
package hook
