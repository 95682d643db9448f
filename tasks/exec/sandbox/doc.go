// Package sandbox shows a program other files than the host's: an overlay, or an image. It is no part of the stable API.
//
// A caller describes the mounts in a Box, and runs the program with process.Run. The agent itself mounts
// nothing. A helper process starts in new namespaces, mounts, gives up its rights and starts the program. The mounts
// end with the last process, so a killed agent leaves none. An agent of an ordinary user adds a user namespace, in
// which only its own user and group have names. ProbeOverlay and ProbeImage find out whether a host allows all this.
//
// # Starters
//
// The start of this program costs ten times as much as the mounts of a project. So a lasting helper, a starter, serves the boxes
// without an image. For each program it gives a new thread a new mount namespace, mounts, and forks a child of the agent. The
// thread then ends. A starter ends with the agent, when it is idle, or when the priority or the limits of the agent change.
//
// A program gets a helper of its own if it needs a process 1, limits or a low priority, and after any failure of a starter.
//
// # Overlays
//
// Without an Image there is only a new mount namespace, and the helper process becomes the program. It first sends
// the agent a descriptor of the overlay. That keeps the overlay mounted until Box.Close, so that the agent can
// collect outputs from Box.Merged. Overlays are volatile: fsync does nothing in them.
//
// Only for an agent of the host's root can a program rename a directory of a lower layer. Elsewhere rename(2)
// fails with EXDEV, as between file systems, and programs such as mv copy the directory.
//
// # Images
//
// An image has new mount, pid and IPC namespaces. Its root is an overlay, and no other mount of the host remains than these:
//
//	/task    the work directory
//	/tmp     an empty directory in Image.Scratch
//	/sys     read-only
//	/dev     null, zero, full, random, urandom and tty; shm and pts are the image's own
//
// Image.HostDirs adds read-only directories of the host. The image of a snapshot may have a View as its lowest layer, and keeps
// its own files in /tmp and in the project (snapshot_linux.go).
//
// A link or file at a path of the table, or at /proc, is replaced. /etc gets copies of the host's resolv.conf and hosts,
// and entries for the task's user in passwd and group. The program has no capabilities, cannot gain any, and never
// runs as root.
//
// The helper process stays as process 1, see Init. The task can neither trace it nor read its links in /proc.
// It is executed from a read-only mount of the agent's binary.
//
// The kernel and the network are shared with the host. A task reaches the ports on loopback and the abstract
// unix sockets of other programs. The agent has no abstract socket.
//
// # Projects
//
// A Project appears at a path that its submitter has chosen, and this package makes nothing on the host. If the path is missing,
// a read-only tmpfs replaces the last existing directory, and gets a mount of each of its entries (standin_linux.go). The
// stand-in for a directory such as /tmp is writable, and its new files end with the task. Programs cannot gain rights,
// because set-id programs may trust the files that the project covers.
//
// In a user namespace, copies cover the files that the host's settings for ssh include (ssh_linux.go). That applies to
// overlays too.
//
// A host without mounts can still keep a program from writing to the real directory at that path, see Protection.
//
// # Joining
//
// For a program of Box.Joined, the helper process mounts nothing. It joins the namespaces of a running program, gives up
// its rights in the same way, and stays as the parent of its own program. Box.Hold provides namespaces where no program runs.
package sandbox
