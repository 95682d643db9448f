// Package shipped runs Go functions of a program that has travelled with its call, see tasks.CallOptions.Ship.
//
// The worker copies the program from its cache to a file that only the agent can change, and starts a process of it for
// each busy slot: with one argument, an empty environment, and the user and limits of other tasks. The process calls
// Serve early in main, and then makes one call at a time. A process that was idle for a minute ends, and the file is
// removed a minute after the last one.
//
// The standard input of the process is a socket. It carries frames, see package frame: those of the worker are of type
// request, and those of the process of type answer. The program may have another version of scagent than the worker, so
// fields are only added. A process exits when the socket is closed. What it prints goes to the log of the agent.
//
// The worker does not trust the process: it checks each answer, and kills a process that sends anything else.
package shipped
