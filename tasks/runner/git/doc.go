// Package git runs tasks of kind git: commands in a repository that is checked out for them.
//
// # Mirrors
//
// A worker keeps a bare mirror of each repository that its tasks have used:
//
//	MIRRORROOT/home/.gitconfig                 the only configuration that the runner's git reads
//	MIRRORROOT/mirrors/KEY-N/kept/mirror.git/  the mirror, which Config.User owns; see package dircache
//
// The first attempt clones the repository, and later ones fetch what is new. Attempts take turns,
// and one that had to wait skips its fetch if another attempt began one during the wait. No fetch
// is needed if the ref is a full commit id that is already in the mirror. If the repository cannot
// be reached and the ref is a tag that is in the mirror, the attempt uses that tag, with a warning
// on standard error. Tasks with PinnedKey fetch even if the mirror has their commit, but only once
// per run (submission) and commit.
//
// A mirror contains all branches and tags, and other commits only if a task or a submodule asked
// for their full id. It only grows, until the disk budget removes it. An attempt keeps its mirrors
// from being removed for as long as its clone uses their objects.
//
// # The work tree
//
// Each attempt gets a new clone, which shares the mirror's objects (git clone --shared). Its origin
// is the repository's URL, and the commit is checked out as a detached HEAD. The clone is a
// subdirectory of the attempt's directory, named after the repository. It serves as the work
// directory: inputs go into it, the commands run in it, and outputs come from it. HOME and TMPDIR
// are outside it.
//
// With Task.Dir, the clone is a new directory below Task.Dir, and the commands run in the clone.
// Inputs and outputs are then in the attempt's own directory. The clone and the attempt's directory
// are removed when the attempt has ended.
//
// # Environments
//
// For a task with a setup or an image, the clone is the starting point of a cached environment
// (package environment), whose key includes the commit. This clone has its own copy of the objects.
// If the mirror's refs have changed since it was made, an extra layer supplies the new ones. An
// attempt whose ref is a full commit id doesn't run git at all if the environment exists and the
// mirror's refs are already known. Other refs need a fetch.
//
// In an image, the clone is /task. In any environment, inputs replace files from the commit. With
// Setup.WithoutCommit, the setup's key leaves out the commit, and the clone is laid on top of the
// setup's files.
//
// On a worker with overlays, the tasks of a run also share a cached clone when they have no setup,
// once the first task has made its own. This requires a full commit id, no LFS files, and no inputs
// that could collide with files from the commit.
//
// # Commands
//
// The pre commands run in order, and the first that fails ends the attempt. Then the main command
// runs, with the task's standard input. Then all post commands run, even if the main command has
// failed. The attempt's outcome is the main command's, unless that succeeded and a post command
// failed. In that case, the first failed post command decides. Outcome.Steps lists all commands
// that ran.
//
// # What git may do
//
// The git that the runner starts never prompts and runs no hooks. It has no credentials except
// Config.Credentials and the keys that ssh finds by itself. It uses only the protocol of the
// repository's URL, and it stops with the attempt.
//
// Each submodule has its own mirror, and its URL is checked like the task's. Task.NoSubmodules
// leaves submodules out. Because the repository chooses the host for its large files (LFS), a
// worker with Config.Hosts doesn't fetch them, and leaves the pointer files in place.
//
// Git 2.25 or later is needed. It reads none of the machine's configuration. Proxies and
// certificates come from the agent's environment (https_proxy, SSL_CERT_FILE, …). These rules don't
// apply to a git that the task's own commands start.
package git
