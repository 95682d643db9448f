// Package cluster runs agents, as real processes of the program, on the hosts of a lab. It injects
// faults that occur in practice: it kills and pauses agents, cuts their network, drops packets,
// fills disks and uses up file descriptors. It also lets whole hosts sleep, and takes them back.
//
// # Cleanup
//
// Only the directory of a run remains, even if the program is killed. Hosts, links, mounts and
// filters end with the processes that keep them, and these and the agents end with the program.
// Processes that agents started are in a cgroup. Close removes it, or else the next New, which
// finds it by its name. The next run also removes the directory of a killed run, unless that is
// marked as kept. A lock shows whether a directory is still in use.
//
// # Faults
//
// The kernel of the receiving host drops packets before any program there gets them, so the sender
// does not notice. Packets through the switch (Config.Fabric) can also be delayed, reordered,
// duplicated and corrupted. The harness records each fault in its own history (package history), in
// the file history-harness.jsonl of the directory, with the ids of the nodes. It records the start
// before it acts, and the end after that.
package cluster
