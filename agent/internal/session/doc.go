// Package session connects a client to the worker of a task, for "scagent exec" and "scagent forward".
//
// The client's agent asks the owner of the job where the task is (find.go). It then sends one HTTP request to that worker,
// upgrades both connections, and copies between them (relay.go). The worker checks its policy and serves the streams of
// package duplex (serve.go). So a session needs the owner only at its start, and none of its bytes reach a disk.
//
// A session ends with either connection, with either agent, and when one of these no longer sees the other in the pool.
package session
