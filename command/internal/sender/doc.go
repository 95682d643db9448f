// Package sender connects a command that submits tasks to its agent.
//
// sender.go has the connection and its interruption, and oldagent.go adapts a request to an older agent. reuse.go asks which tasks
// need their files. accepted.go and secretreach.go print what the user should know of a submitted job.
package sender
