// Package sandbox runs a program with a different view of the file system than the host's, such as
// an overlay or a container image.
//
// A caller describes the mounts in a Box, and runs the program with process.Run. The agent itself
// mounts nothing. Instead, a helper process starts in new namespaces, makes the mounts, drops its
// privileges and starts the program. The mounts disappear with the last process, so a killed agent
// leaves none behind. If the agent runs as an ordinary user, it adds a user namespace in which only
// its own user and group are mapped. ProbeOverlay and ProbeImage find out whether a host allows all
// this.
//
// # Starters
//
// Starting the agent's binary as a helper costs ten times as much as mounting a project. Boxes
// without an image are therefore served by a long-lived helper, called a starter. For each program,
// the starter gives a new thread a new mount namespace, makes the mounts, and forks a process that
// becomes a child of the agent. The thread then ends. A starter ends when the agent does, when it
// has been idle for a while, or when the agent's priority or limits change.
//
// A program gets its own helper if it needs a process 1, limits or a low priority, or if the
// starter fails for any reason.
//
// # Overlays
//
// Without an Image there is only a new mount namespace, and the helper process becomes the program.
// It first sends the agent a descriptor of the overlay. That keeps the overlay mounted until
// Box.Close, so that the agent can collect outputs from Box.Merged. Overlays are volatile: fsync
// does nothing in them.
//
// A program can rename a directory from a lower layer only if the agent runs as the host's root.
// Otherwise rename(2) fails with EXDEV, as it does between file systems, and programs such as mv
// copy the directory instead.
//
// # Images
//
// An image gets new mount, pid and IPC namespaces. Its root is an overlay, and by default the only
// other mounts from the host are these:
//
//	/task    the work directory
//	/tmp     an empty directory in Image.Scratch
//	/sys     read-only
//	/dev     null, zero, full, random, urandom and tty; shm and pts are the image's own
//
// Image.HostDirs adds read-only directories from the host, and Image.Caches and Image.SharedCaches
// add writable ones. An image made from a snapshot may have a View as its lowest layer, and its own
// files stay visible in /tmp and inside the project (snapshot_linux.go).
//
// If the image has a symlink or file at /task, /tmp, /sys, /dev or /proc, it is replaced with a
// directory. /etc gets copies of the host's resolv.conf and hosts, and entries for the task's user
// in passwd and group. The program has no capabilities, cannot gain any, and never runs as root.
//
// The helper process stays as process 1 (see Init). The task can neither trace it nor read its
// links in /proc. It is executed from a read-only mount of the agent's binary.
//
// The kernel and the network are shared with the host, so a task can reach loopback ports and other
// programs' abstract Unix sockets. The agent has no abstract socket.
//
// # Projects
//
// A Project is mounted at a path that its submitter has chosen, without creating anything on the
// host. If the path doesn't exist, its last existing directory is covered with a stand-in: a
// read-only tmpfs into which each of the original entries is mounted (standin_linux.go). The
// stand-in for a directory such as /tmp is writable, and new files in it disappear with the task.
// Programs cannot gain privileges, because set-id programs may trust the files that the project
// covers.
//
// In a user namespace, the files that the host's ssh configuration includes are covered with copies
// (ssh_linux.go). This also applies to overlays.
//
// A host that doesn't allow mounts can use a Protection instead, to keep the program from writing
// to the real directory at the project's path.
//
// # Joining
//
// Box.Joined runs a program in the namespaces of one that is already running. Its helper process
// mounts nothing. It joins the namespaces, drops its privileges in the same way, and stays as the
// parent of the new program. Box.Hold provides namespaces to join when no program is running.
package sandbox
