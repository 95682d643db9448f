// Package agentcmd has the commands agent and config, and starts an agent inside another command.
//
// flags.go defines the options of an agent. config.go merges flags, environment and files, and
// checks and shows the result. agent.go runs the agent: an agentProcess handles signals, reloads,
// the service manager (notify.go) and the shutdown. logger.go formats the log,
// and lossy.go keeps a stalled reader of the log from blocking the agent.
//
// If no agent runs on this host, submit, map, members and bench start one in their own process; see
// ConnectOrStart.
package agentcmd
