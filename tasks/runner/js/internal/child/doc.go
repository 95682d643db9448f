// Package child evaluates scripts in child processes, which can be killed.
//
// A script can use up all memory, overflow the stack or never return, and its process then has to
// end. Scripts therefore run in children of the agent, which are the same binary started as a
// helper (see package helper). ps shows a child as "scagent __js". This package doesn't depend on
// the JavaScript engine: Serve, the main function of a child, is given the function that evaluates
// scripts.
//
// # The life of a child
//
// Package children starts, reuses and stops the children. The first call starts a child, which
// takes about 10 ms. From then on the pool keeps one spare child idle, so that a call doesn't have
// to wait for a start, even after a child was killed. A child is replaced after 10,000 calls. It is
// also replaced if, after a script, its memory has grown since its start by more than 64 MiB, or by
// more than half of the scripts' memory limit.
//
// On Linux, a child has no environment, no network, and no files except three pipes. It closes the
// files that the agent has inherited, and cannot open others. It runs in its own process group, in
// /, as Config.User. A script can use Config.MemoryBytes in addition to the memory of the process
// itself (RLIMIT_DATA), and the engine's stack can grow to 64 MiB. If the machine runs out of
// memory, the kernel kills a child first. On other systems, a child's memory, files and network
// are not limited.
//
// When the agent dies, the child reads EOF on its standard input and exits, even in the middle of a
// script.
//
// # The end of a call
//
// When the context of a call ends, the script is interrupted. A child that hasn't answered a second
// later is killed.
//
// If a child dies by itself, the Go runtime's last output gives the reason. If it ran out of memory
// or overflowed its stack, the code is Failed. After a signal that the pool didn't send, it is
// Signalled. Otherwise it is Panic, and the output goes to the attempt's standard error. None of
// these counts as the loss of a worker, because the script would end in the same way on other
// workers.
//
// # Trust
//
// A script that breaks out of the engine controls its child, and sees the scripts that the child
// gets later. It has the permissions of Config.User, or of the agent's own user if that is nil. The
// agent doesn't trust what a child sends. It checks the length of a frame before it allocates
// memory, and accepts only the codes that a script can end with, and a JSON value of at most
// tasks.MaxValueBytes. It reduces the text to one line of at most 8 KiB, and kills a child that
// sends anything else.
package child
