// Package agentcmd implements the commands agent and config. It also starts the temporary agents
// that other commands run in their own process.
//
// flags.go defines an agent's options. config.go merges flags, environment variables and files, and
// checks the result, which configshow.go prints. agent.go runs the agent: an agentProcess handles
// signals, reloads, the service manager (notify.go) and the shutdown. logger.go formats the log,
// and lossy.go keeps a stalled reader of the log from blocking the agent.
//
// If no agent is running on this host, commands such as submit, map, members and bench call
// ConnectOrStart to start a temporary one.
package agentcmd
