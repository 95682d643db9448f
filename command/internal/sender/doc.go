// Package sender connects a command that submits tasks to its agent.
//
// sender.go has the connection and its interruption, and oldagent.go adapts a request to an older agent. accepted.go and
// secretreach.go print what the user should know of a submitted job. earlierfiles.go gives the agent results that it has removed.
//
// For -reuse, reuse.go describes the tasks, and candidate.go asks which of them need their files. linehistory.go finds why they
// run, and unseen.go the files that no key covers.
package sender
