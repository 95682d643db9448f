// Package children makes calls in child processes, which are reused and can be killed. JavaScript (package js/child)
// and shipped programs (package shipped) run in them. The agent uses a Pool, and the child calls Serve. It is no part
// of the stable API.
//
// # The life of a process
//
// A process makes one call at a time. A call goes to the idle process of its program that was used last, or else starts
// one. So only the number of calls bounds the number of processes. A process ends after an idle minute, after a call that
// panics, and when the agent ends: it then reads the end of its standard input.
//
// # The end of a call
//
// When the context of a call ends, so does its context in the process. A process that has not answered after the grace
// period is killed. It is killed without that period after a tasks.StopKill, when Attempt.Kill is closed, and by Close.
//
// Call writes output as it arrives. If such a Write blocks, the pipe fills up, and the process waits. It can be killed
// meanwhile, but Call returns only after the Write.
//
// # Frames
//
// The standard input and output of a process are pipes. The process prints readyLine, and from then on both pipes carry
// frames: a kind u8, a length u32, and that many bytes. A shipped program may have another version of scagent than the
// agent, so the kinds keep their numbers and their contents.
//
// The agent does not trust the process. It checks the length of a frame before it allocates memory, accepts only the
// results that a call can have, and kills a process that sends anything else.
//
// # Interpreters
//
// Python and Node.js run code that prints and reads as a command does, so their frames have pipes of their own, see Warm.
// A stopped call ends such a process with the signals of a command. Idle ones may hold much memory or a GPU, so
// their number is bounded, and Evict ends them on demand.
//
// # Speed
//
// A small call spends most of its time on waking threads. So one goroutine on each side sends, receives and runs it, and
// another one watches for a stop only after watchDelay. Pipes wake a process less often than a socket, which also
// signals each time that it has become writable.
package children
