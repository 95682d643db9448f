// Package changes finds out which files were created, changed or removed in a directory.
//
// A Snapshot records the state of each entry: its mode, owner, size, identity, link count and
// times. For most files the change time (ctime) is decisive, because no program can set it. So a
// comparison only has to read directories.
//
// In three cases the time is not enough, and the snapshot also records a checksum of the contents
// and extended attributes:
//
//   - The file system doesn't update the times on every write (see TimesShowWrites). That applies
//     to Windows and tmpfs, and usually not to ext4, XFS, Btrfs, F2FS, ZFS, overlayfs, APFS and
//     HFS+.
//   - A file was recorded in the same clock tick in which it was written, so another write could
//     get the same time.
//   - The entry is a directory, whose time also changes when its entries do. Its checksum covers
//     only the attributes.
//
// Callers that keep their own records can get an entry's state as a Stamp. IsSettled and Devices
// tell them when they can trust it.
//
// Reading a file is not a change, although it may update the access time.
//
// # Watching
//
// After Snapshot.Watch, Linux reports which entries were opened, created, removed or changed, and a
// comparison reads only those. If there is any doubt, it scans the whole directory: when the event
// queue has overflowed, a mount has changed, or a directory was removed or replaced. Files with
// several hard links are always compared. So are files that got no watch, because this process uses
// at most half of the user's limit (fs.inotify.max_user_watches).
//
// # Sharing inotify
//
// All of a user's programs share fs.inotify.max_user_instances, which is usually 128. This process
// takes at most a quarter of them:
//
//   - A quarter of that share, and at least one instance, is for the type Live. If there are more
//     Lives than instances, several use the same one. Each gets only its own events, but an
//     overflow of the common queue makes all of them scan once.
//   - The rest is for Snapshot.Watch, which takes one instance per snapshot. When none are left,
//     further snapshots are scanned.
//
// # Live snapshots
//
// The directory of a running interpreter is compared after each function call, and a call may take
// only microseconds. So the snapshots that a Live makes rely more on events:
//
//   - If there were no events, a comparison takes one system call.
//   - A checksum is compared only if its file was open for writing or had its metadata changed. If
//     the system provides no events, and on a network file system, only a file that was just
//     written gets a checksum.
//   - Directories report writes to their files. Files of at least 1 MiB, and files among the first
//     1,024 entries, also have their own watches, which report opens and new hard links.
//   - A memory map causes an event only when it is unmapped. So the 16 largest files that were
//     opened are checked for writers, and are compared for as long as they have one. This misses a
//     map that is older than the snapshot. A file below 1 MiB is no longer checked after two checks
//     have found no writer.
//   - Mounts and the top directory are ignored, and so are the times and extended attributes of
//     other directories.
package changes
