package state

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/journal"
)

// readUses summarizes the jobs in a state directory, such as which functions they call. No agent
// may be using the directory. An unreadable journal is treated as containing other kinds of jobs.
func readUses(stateDir string) (uses master.Uses) {
	entries, _ := os.ReadDir(filepath.Join(stateDir, "journal")) // on an error, assume that there are no jobs
	for _, e := range entries {
		if err := journal.View(filepath.Join(stateDir, "journal", e.Name()), uses.Read); err != nil && !isAbsent(err) {
			uses.HasOthers = true
		}
	}
	return uses
}

// HasJobs reports whether a state directory contains any jobs, including finished ones. No agent
// may be using the directory.
func HasJobs(stateDir string) bool {
	uses := readUses(stateDir)
	return !uses.IsEmpty()
}

// FitOf uses the jobs in a state directory to judge whether it belonged to a program that has the
// given functions.
func FitOf(stateDir string, functions []string) home.Fit {
	uses := readUses(stateDir)

	switch {
	case slices.ContainsFunc(functions, func(name string) bool { return uses.Functions[name] }):
		return home.HasItsJobs
	case uses.IsEmpty():
		return home.HasNoJobs
	case !uses.HasOthers:
		return home.HasFunctions
	}
	return home.MayBeShared
}

// IsOfKeeper reports whether a state directory has a replica of the pool's jobs.
func IsOfKeeper(stateDir string) bool {
	entries, _ := os.ReadDir(filepath.Join(stateDir, backup.ReplicaDir)) // on an error, assume that there is no replica
	return len(entries) > 0
}

// OpenFunctions returns the names in functions that have unfinished jobs in a state directory. No
// agent may be using the directory.
func OpenFunctions(stateDir string, functions []string) []string {
	if len(functions) == 0 {
		return nil
	}

	open := readUses(stateDir).Open
	return slices.DeleteFunc(slices.Clone(functions), func(name string) bool { return !open[name] })
}

// HasForgottenKeys reports whether a state directory still contains the keys of jobs that a user
// has removed. No agent may be using the directory.
func HasForgottenKeys(stateDir string) bool { return readUses(stateDir).HasForgottenKeys }

// StoredFunctions returns the functions that have jobs in a state directory, each mapped to whether
// any of its jobs is unfinished. No agent may be using the directory.
func StoredFunctions(stateDir string) map[string]bool {
	uses := readUses(stateDir)

	isOpen := map[string]bool{}
	for name := range uses.Functions {
		isOpen[name] = uses.Open[name]
	}
	return isOpen
}
