package calls

import "slices"

// Every flag of "scagent calls" is in exactly one of these lists. TestEachFlagHasOneScope fails if
// a new flag in package jobflags is neither here nor in the test's flagsWithoutCalls, and
// TestNodeHasScopesOfFlags exports the first two lists to the Node.js package.
var (
	// flagsOfAllTasks have the same meaning for "scagent submit", which the Node.js package runs
	// for a task that is a file or a repository.
	flagsOfAllTasks = []string{
		"in", "exclude", "gitignore", "links", "relative",
		"env", "secret-env", "own-home", "host-home", "image", "image-in", "image-exclude", "mount",
		"setup", "setup-in", "setup-timeout", "setup-copy",
		"prefer", "except", "trusted", "wait-workers", "give-up",
		"timeout", "grace", "attempts", "retry", "retry-wait", "keep-failed",
		"priority", "slots", "need", "name",
	}

	// reservedFlags would change where the Node.js package sends tasks, or how it receives their
	// results.
	reservedFlags = []string{"addr", "at", "job", "key", "limit", "local", "node", "on", "py", "results", "stream"}

	// flagsOfSharedJob apply only to a job of many calls, or would conflict with the target or the
	// result of a file or repository task.
	flagsOfSharedJob = []string{
		"interpreter", "interpreter-version", "git", "ref", "entrypoint",
		"project", "project-root", "project-max", "inherit-env", "discard", "out", "out-always", "out-dir",
		"where", "force", "j", "hedge", "halt", "pause", "after", "after-any", "keep",
		"join", "cluster", "secret-file", "open", "insecure", "bind", "advertise", "iface", "no-multicast",
	}
)

func isFlagOfCalls(name string) bool {
	return slices.Contains(flagsOfAllTasks, name) || slices.Contains(reservedFlags, name) || slices.Contains(flagsOfSharedJob, name)
}
