package carried

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// maxNameBytes bounds a list of names, and the lists of all layers together. They are part of each offer and each record.
const maxNameBytes = 16 << 10

// Names returns the bounded list of some names.
func Names(names []string) tasks.FileNames { return NamesOfLayers([][]string{names})[0] }

// NamesOfLayers returns a list for each layer. They share one bound.
func NamesOfLayers(layers [][]string) (lists []tasks.FileNames) {
	left := maxNameBytes

	for _, names := range layers {
		var list tasks.FileNames
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			if len(name) >= left {
				list.More = true
				break
			}

			left -= len(name) + 1
			list.Names = append(list.Names, name)
		}
		lists = append(lists, list)
	}
	return lists
}

// Union returns the files that are in one of two lists.
func Union(a, b tasks.FileNames) tasks.FileNames {
	both := Names(slices.Concat(a.Names, b.Names))
	both.More = both.More || a.More || b.More
	return both
}

// Except returns a list without some of its files. Files without a name stay.
func Except(list tasks.FileNames, isRemoved func(name string) bool) tasks.FileNames {
	rest := tasks.FileNames{More: list.More}
	for _, name := range list.Names {
		if !isRemoved(name) {
			rest.Names = append(rest.Names, name)
		}
	}
	return rest
}
