// Package environment prepares the directories of tasks that have a setup or an image, and keeps them for later
// tasks. It is no part of the stable API.
//
// An environment is named by a key, which covers everything that its setup sees. Each has one or more entries:
//
//	ROOT/KEY-N/task/        the path at which the setup ran, and at which tasks run
//	ROOT/KEY-N/kept/files/  the files that the setup left
//	ROOT/KEY-N/kept/inputs  the inputs that the setup began with, see workdir.View
//	ROOT/KEY-N/kept/made    the names of the files that the setup made or changed
//	ROOT/KEY-N/kept/root/   the changes of the setup to its image
//	ROOT/KEY-N/ready        the marker: the size in bytes; its time is that of the last use
//	ROOT/trash-X/           an entry while it is removed
//
// Programs record the path at which they were installed, so the files must always appear at that path. With
// overlays, one entry serves all attempts at the same time. Without them, an entry serves one attempt at a time,
// which gets a new copy. An environment then has as many entries as attempts have used it at the same time.
//
// A source that the setup does not see is an environment of its own. Its files are a second layer of the overlay or
// of the copy.
//
// # Builds
//
// An entry counts when its marker exists. The marker is renamed into place after the files were synced. The next
// start of the agent removes entries without a marker.
//
// A build runs in its own goroutine while at least one attempt waits for it. The last attempt to leave stops the
// build and waits for its end. Until an environment has its first entry, it has only one build, so that a
// setup that fails runs once. A failure is not remembered.
//
// # Size
//
// Entries that no attempt uses are removed, the least recently used first: above Config.MaxBytes, after 30 days,
// and when the disk is full.
package environment
