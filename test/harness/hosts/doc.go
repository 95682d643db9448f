// Package hosts creates hosts for tests on one Linux machine. A host is a network namespace with
// its own /run and /var/lib. Bridges connect hosts to networks.
//
// The hosts of a lab share an /etc/scagent that is empty at first, as hosts may share a home
// directory. So root's agents on them find the same default secret, and never the machine's.
//
// Namespaces have no names. Each lives as long as a process that the lab starts for it. That
// process ends when its standard input is closed, so it never outlives the program that created the
// lab, even if that program is killed. Links, mounts and firewall rules end with the namespace.
// Labs change nothing on the machine, so several can exist at the same time.
//
// Processes that are started on hosts can be put into a Cgroup, which ends them and their children.
// A Cgroup has a name, because the kernel does not remove it when its creator ends. The next
// program with the same name does.
//
// The package needs root, and ip, unshare, nsenter and mount.
package hosts
