// Package environment prepares the directories of tasks that have a setup or an image, and keeps them for later
// tasks. It is no part of the stable API.
//
// An environment is named by a key, which covers everything that its setup sees. Each has one or more entries in a
// dircache.Cache, which shares their builds and removes them:
//
//	ROOT/KEY-N/task/        the path at which the setup ran, and at which tasks run
//	ROOT/KEY-N/kept/files/  the files that the setup left
//	ROOT/KEY-N/kept/inputs  the inputs that the setup began with, see workdir.View
//	ROOT/KEY-N/kept/made    the names of the files that the setup made or changed
//	ROOT/KEY-N/kept/root/   the changes of the setup to its image
//
// Two JSON files in kept record what can change while the key stays: "clones" has the refs of the source, and
// "interpreters" the programs of the host that the files name. "shell-warning" exists if the setup has lacked bash,
// and "not-found" names other programs that it has lacked.
//
// Programs record the path at which they were installed, so the files must always appear at that path. With
// overlays, one entry serves all attempts at the same time. Without them, or with Setup.Copy, an entry serves one attempt at a time,
// which gets a new or a repaired copy. An environment then has as many entries as attempts have used it at the same time.
//
// A task with a project gets a copy, which is mounted at that path.
//
// A source that the setup does not see is an environment of its own. Its files are a second layer of the overlay or
// of the copy.
//
// A failed task gets tasks.CauseOverlay if the last 4 KiB of its output have a message that is typical of an overlay.
package environment
