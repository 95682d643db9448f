// Package sender connects a command that submits tasks, such as submit or map, to its agent. [With]
// makes the connection, uploads the shared files, and passes a [Sender] to the command.
//
// sender.go handles the connection and signals.
// accepted.go and secretreach.go print what the user should know about a submitted job.
// earlierfiles.go uploads local copies of earlier results that the agent has removed.
//
// For -reuse, reuse.go describes the tasks by their checksums, and candidate.go asks the agent
// which of them need their files uploaded. linehistory.go works out why a task has to run again,
// and unseen.go finds local files that a task uses but -reuse can't track.
package sender
