// Package child evaluates scripts in child processes, which can be killed. It is no part of the stable API.
//
// A script can use all memory of its process, fill the stack or never return. Then
// the process has to end. Here that is a child process of the agent: the same
// program, started as a helper (see package helper). The package does not know the
// JavaScript engine: Serve, the main function of a child, gets the function that
// evaluates scripts. ps shows a child as "scagent __js".
//
// # The life of a child
//
// Package children starts, reuses and stops the children. The first call starts a child, which takes some 10 ms. From then on
// the pool keeps one idle child more than are in use, so that a call does not have to wait for a start, not even after a
// child was killed. A child is replaced after 10,000 calls, and if after a script it uses 64 MiB more than at its start,
// or half of the memory limit of scripts.
//
// A child has no environment, no network, and no files except three pipes. It
// closes the files that the agent has inherited, and cannot open others. It runs in
// a process group of its own, in /, as Config.User. A script can use
// Config.MemoryBytes in addition to the memory of the process itself (RLIMIT_DATA).
// The stack of the engine can have 64 MiB. If the machine runs out of memory, the
// kernel ends a child first. All this holds on Linux. On other systems a child is only
// a separate process with its own user, and ends with the agent. When the agent dies,
// the child reads the end of its standard input and exits, even in the middle of a
// script.
//
// # The end of a call
//
// When the context of a call ends, the script is interrupted. A child that has not answered a second later is killed.
//
// If a child dies by itself, the last output of the Go runtime has the reason. If it
// had no more memory, or a full stack, the code is Failed. After a signal that the
// pool did not send, it is Signalled. Otherwise it is Panic, and the output goes to
// the attempt's standard error. None of these counts as the loss of a worker,
// because the script would end in the same way on other workers.
//
// # Trust
//
// A script that breaks out of the engine controls its child, and sees the scripts
// that the child gets later. It cannot harm the agent: the agent checks the length of a frame
// before it allocates memory, and accepts only the codes that a script can end with, and a value in JSON
// of at most tasks.MaxValueBytes. It makes the text one line of at most 8 KiB. It kills a child that sends
// anything else.
package child
