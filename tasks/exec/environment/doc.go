// Package environment prepares the directories of tasks that have a setup (an install command) or a
// container image, and caches them for later tasks.
//
// # Entries
//
// An environment is identified by a key, which is a hash of what its setup depends on, such as the
// command, the inputs, the variables and the image. A secret variable adds its name and the job's
// owner to the key, but not its value. The proxy and certificate variables that a setup inherits
// from the worker aren't part of the key.
//
// An environment's files are stored in one or more entries of a dircache.Cache, which lets
// concurrent attempts share a build and evicts unused entries. An entry looks like this:
//
//	ROOT/KEY-N/task/        the path at which the setup ran, and at which tasks run
//	ROOT/KEY-N/kept/files/  the files that the setup left
//	ROOT/KEY-N/kept/inputs  the inputs that the setup began with (workdir.View.InputList)
//	ROOT/KEY-N/kept/made    the names of the files that the setup created or changed
//	ROOT/KEY-N/kept/root/   the changes that the setup made to its image
//
// Two JSON files in kept record things that can change without changing the key: "clones" lists the
// git refs of the Source, and "interpreters" lists the host programs that the installed files refer
// to. "shell-warning" exists if the setup needed bash and didn't get it, and "not-found" lists
// other programs that the setup couldn't find.
//
// # How tasks get the files
//
// Programs record the path at which they were installed, so the files must always appear at that
// path. If the host supports overlay mounts, one entry serves all attempts at the same time.
// Otherwise, or with Setup.Copy, an entry serves one attempt at a time, and each attempt gets a new
// or repaired copy of the files. The environment then has as many entries as it has had concurrent
// attempts.
//
// A task with a project gets a copy, which is mounted at the setup's path. If it can't be mounted and
// must be elsewhere (workdir.StablePathOf), the setup's path is a symbolic link to the copy.
//
// A Source that the setup doesn't see (Setup.WithoutCommit) is cached as a separate environment.
// Its files form a second layer of the overlay or copy.
//
// A task that fails in an overlay on the host gets tasks.CauseOverlay if the last 4 KiB of its
// output contain an error message that is typical of an overlay.
package environment
