// Package state reads and writes what an agent remembers in its state directory between starts: the
// Identity of the node, and the Settings that were changed at run time. It also finds the queued tasks
// there that the agent does not run (IdleQueues).
//
// Package home claims the directory and writes its files. Package journal stores the tasks.
package state
