// Package idset provides sets of task and run ids.
package idset

import "github.com/scagent/scagent/tasks"

// Set is a set of ids with constant-time lookup.
type Set map[tasks.ID]bool

// Of returns a Set that contains ids.
func Of(ids []tasks.ID) Set {
	set := make(Set, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}
