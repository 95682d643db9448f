// Package facts describes the machine on which an agent runs.
//
// Collect returns the facts that every node publishes in the pool. Tasks select workers by them,
// with queries such as facts.os == "linux" and facts.cpus >= 8. Interpreters returns the installed
// script interpreters, so that file tasks are sent only to workers that can run them. FindGPUs
// returns the GPUs that the agent may give to tasks, and the environment variables that select
// them. GPUs.Read asks nvidia-smi for their model and memory, and devices.go knows which device
// files a program needs for them.
//
// Facts should fit into gossip metadata, so they are few and short: below 300 bytes of JSON on an
// ordinary machine. Facts that can't be determined are omitted, and the query language treats
// missing fields as unknown.
package facts
