// Package git runs tasks of kind git: commands in a repository that is checked out for them. It is no part of the
// stable API.
//
// # Mirrors
//
// A worker keeps a bare mirror of each repository that a task has named:
//
//	MIRRORROOT/home/.gitconfig                 the only configuration that the runner's git reads
//	MIRRORROOT/mirrors/KEY-N/kept/mirror.git/  the mirror, which Config.User owns; see package dircache
//
// The first attempt clones the repository, and later ones fetch what is new.
// An attempt that waits for its turn uses the fetch of another attempt if that
// fetch began during the wait. An attempt needs no fetch if its ref is a full
// commit id that the mirror has. If the repository cannot be reached, but the ref
// is a tag that the mirror has, the attempt uses that tag, and standard error says so.
// Tasks with PinnedKey share one fetch for each run, whatever their ref.
//
// A mirror has all branches and tags, and other commits only if a task or a
// submodule named their full id. It only grows, until the budget removes it. An attempt
// holds its mirrors as long as its clone uses their objects.
//
// # The work tree
//
// Each attempt has a new clone, which shares the objects of the mirror (git clone
// --shared). Its origin is the URL of the repository, and the commit is checked out
// as a detached HEAD. The clone is a directory in the attempt's directory, named
// after the repository. It is the work directory: inputs go into it, the commands
// run in it, and outputs come from it. HOME and TMPDIR are outside of it.
//
// With Task.Dir, the clone is a new directory below Task.Dir, and the commands run
// in the clone. Inputs and outputs are then in the attempt's own directory. The clone
// and the attempt's directory are removed when the attempt has ended.
//
// # Environments
//
// For a task with a setup or an image, the clone is the beginning of an environment (package environment), whose key
// has the commit. This clone has its own copy of the objects. If the refs of the mirror have changed since, a layer
// on top has the new ones. An attempt whose ref is a full commit id starts no git if the environment exists and these refs
// are known. Other refs need a fetch. In an image, the clone is /task. Inputs replace files of the commit.
// With Setup.WithoutCommit, the setup has a key without the commit, and the clone is laid on top of its files.
//
// On a worker with overlays, the tasks of a run without a setup share such a clone too, after the first has made its
// own. That needs a full commit id, no large files, and no inputs that could collide with files of the commit.
//
// # Commands
//
// The pre commands run in order, and the first that fails ends the attempt. Then
// the command runs, with the task's standard input. Then all post commands run,
// even if the command has failed. The outcome of the attempt is that of the command.
// If the command succeeded, it is that of the first post command that failed.
// Outcome.Steps lists all commands that ran.
//
// # What git may do
//
// The git that the runner starts never prompts and runs no hooks. It has no
// credentials except the keys that ssh finds by itself and Config.Credentials. It
// uses only the protocol of the repository's URL, and it stops with the attempt.
//
// Each submodule has a mirror of its own, and its URL is checked like the URL of the
// task. Task.NoSubmodules leaves submodules out. The repository chooses the host
// of large files (LFS), so a worker with Config.Hosts does not fetch them and leaves
// their pointers.
//
// Git 2.25 or later is needed. It reads no configuration of the machine. Proxies and
// certificates come from the agent's environment (https_proxy, SSL_CERT_FILE, …).
// These rules do not hold for a git that the task's commands start.
package git
