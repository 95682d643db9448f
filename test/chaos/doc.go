// Chaos submits many small tasks to a cluster of real agents on this machine. Meanwhile a nemesis
// injects faults that occur in practice. Chaos then reports the outcome of each acknowledged task:
//
//	go run ./test/chaos -tasks 100000 -workers 4 -masters 1 -profile kills -seed 1
//
// It exits with 1 if a task is missing, has not ended two minutes after the last fault, has ended
// with two different results or with an unexpected failure, or had an attempt that started twice.
// It also does so if an invariant of test/checking.md does not hold. To check these, it reads the
// histories of the agents and of the harness (history-harness.jsonl, with the faults and with what
// the agents left behind), and the truth, to which each task writes a line at its start and at its
// end. If there is a problem, the directory with all these files and the agents' logs is kept. The
// same seed causes the same faults at the same times.
//
// A task that was started at least three times may fail as poison. From the agent's view, it may
// have killed its workers.
//
// With -long it runs a few long tasks instead, and counts the work that is wasted:
//
//	go run ./test/chaos -long 1m -tasks 6 -profile night -masters 3 -keepers -seed 1
//
// Chaos needs Linux, root, and ip, nft, unshare, nsenter and mount. The packages below it are
// cluster, for agents and faults, nemesis, for the times of the faults, fabric, for the switch, and
// task and longtask, for the commands that the tasks run.
package main
