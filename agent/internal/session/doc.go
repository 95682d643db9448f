// Package session connects a client to the worker that is running a task, for "scagent exec" and
// "scagent forward".
//
// The client's agent asks the job's owner where the task is (find.go). It then sends one HTTP
// request to that worker, upgrades both connections, and copies between them (relay.go). The worker
// checks its policy, and serves the streams using package duplex (serve.go). A session therefore
// needs the owner only at the start, and none of its data is written to disk.
//
// A session ends when either connection closes, when either agent stops, or when one agent no
// longer sees the other in the pool.
//
// # Protocol
//
// POST /scagent/v1/session runs a command inside one of the worker's tasks, or carries connections
// to a port on its loopback interface. The request has the header Upgrade: scagent-session/1. Its
// JSON body contains "task", "retry" (the task's id in a later round), "caller", and the body of
// the local API request as "exec" or "forward". After the 101 response, the client's agent copies
// frames between the client and the worker.
//
// Streams 0 to 2 exist from the start. Stream 0 carries lines of JSON.
//
//   - Stream 0, from the client: {"size":{"rows","columns"}}; {"stop":"interrupt"} or "cancel"
//   - Stream 0, from the worker: one line, after all output. It is
//     {"result":{"reason","exit_code","signal","error"}}, or {"error":{"code","message"}} if the
//     command didn't start, or {} when the task behind a forwarded port has ended.
//   - Stream 1: standard input from the client; standard output, or the terminal, from the worker
//   - Stream 2: standard error from the worker
//
// The client closes the connection after the worker's line. If the connection ends before that, the
// worker kills the command. Each agent closes the connection when the other has left the pool, or
// has been marked as failed for 2 minutes. If the lease is set explicitly, or the peer runs release
// 5, it doesn't wait those 2 minutes.
package session
