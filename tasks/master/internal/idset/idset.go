// Package idset has sets of the ids of tasks and runs.
package idset

import "github.com/scagent/scagent/tasks"

// Set is a list of ids, for lookups in constant time.
type Set map[tasks.ID]bool

// Of returns the set of some ids.
func Of(ids []tasks.ID) Set {
	set := make(Set, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}
