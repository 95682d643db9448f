// Package jobs has the commands that show or change submitted jobs: tasks, status, logs, wait,
// fetch and cancel. Each has a file of its name. ids.go resolves the ids that they get as operands.
//
// # Figures of status
//
// Processor time is the user and system time of the task's processes, and of the children that they have waited for. The percentage
// is their use during a quarter of a second. Memory is resident memory. In the report of an ended task, killed child processes count
// up to the first signal.
//
// # Connections of forward
//
// For each connection, the worker tries 127.0.0.1 and then [::1]. Either side can close its direction and still read.
// A connection is reset in these cases, besides those of docs/guide/debugging.md:
//
//   - With -private, its program has closed it before the user could be checked.
//   - No byte has moved for 1 to 2 minutes after the attempt.
//   - Another program holds it after the attempt, and the worker has waited 5 s for its bytes, or has read 64 MiB more.
//
// If only the path between the two agents is cut, connections end when TCP gives up. That takes about 150 s on an idle connection.
package jobs
