// Package session connects a client to the worker of a task, for "scagent exec" and "scagent forward".
//
// The client's agent asks the owner of the job where the task is (find.go). It then sends one HTTP request to that worker,
// upgrades both connections, and copies between them (relay.go). The worker checks its policy and serves the streams of
// package duplex (serve.go). So a session needs the owner only at its start, and none of its bytes reach a disk.
//
// A session ends with either connection, with either agent, and when one of these no longer sees the other in the pool.
//
// # Protocol
//
// POST /scagent/v1/session runs a command inside a task of this worker, or carries connections to a port of its
// loopback. The request has the header Upgrade: scagent-session/1. Its JSON has "task", "retry" (the task's id in a later
// round), "caller", and the body of the local API's route as "exec" or "forward". After the answer 101, the client's agent
// copies frames between the client and the worker.
//
// The streams 0 to 2 exist from the start. Stream 0 carries lines of JSON.
//
//   - Stream 0, from the client: {"size":{"rows","columns"}}; {"stop":"interrupt"} or "cancel"
//   - Stream 0, from the worker: one line, after all output: {"result":{"reason","exit_code","signal","error"}};
//     {"error":{"code","message"}} if the command has not started; {} when the task of a port has ended
//   - Stream 1: standard input from the client; standard output, or the terminal, from the worker
//   - Stream 2: standard error from the worker
//
// The client closes the connection after the worker's line. If the connection ends earlier, the worker kills the
// command. Each agent closes the connection when the other has left the pool, or has been failed for 2 minutes. With an
// explicit lease or a peer of release 5, it does not wait.
package session
