// Package children runs calls in child processes, which are reused between calls and can be killed.
// JavaScript (package js/child) and shipped programs (package shipped) run this way. The agent uses
// a Pool, and the child calls Serve.
//
// # The life of a process
//
// A process handles one call at a time. A call takes the most recently used idle process of its
// Program, or starts a new one, so the number of processes is limited only by the number of
// concurrent calls. A process ends after a call that panics, after Program.MaxCalls calls, or after
// a minute of idleness unless it is kept as a spare (Program.Spare). It also exits when the agent
// ends, because its standard input then reaches EOF.
//
// # Stopping a call
//
// When the context of a call ends, the handler's context in the child is cancelled too. A process
// that hasn't answered by the end of the grace period is killed. There is no grace period after a
// tasks.StopKill, when Attempt.Kill is closed, or in Pool.Close.
//
// Call writes output as it receives it. If one of these writes blocks, the pipe fills up and the
// child waits. The child can still be killed, but Call doesn't return until the write does.
//
// # Frames
//
// The agent and the child exchange frames over the child's standard input and output, which are
// pipes. The format is described in frame.go.
//
// The agent doesn't trust the child. It checks the length of a frame before allocating memory,
// accepts only results that are valid for a call, and kills a child that sends anything else.
//
// # Interpreters
//
// Python and Node.js code uses the standard streams as a command does, so these interpreters get
// separate pipes for their frames (see Warm). Stopping a call ends the interpreter, with the same
// signals that stop a command. An idle interpreter may occupy a lot of memory or a GPU, so the Pool
// limits how many it keeps, and Evict ends them on demand.
//
// # Speed
//
// A small call spends most of its time waking threads. Each side therefore sends, receives and runs
// a call on a single goroutine, and starts a second one to watch for a stop only after watchDelay.
// Pipes wake a process less often than a socket, which also signals each time that it becomes
// writable.
package children
