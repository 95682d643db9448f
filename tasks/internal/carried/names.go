package carried

import (
	"slices"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// maxNameBytes limits the size of a list of file names, and also the combined size of the lists for
// all layers. The lists are included in every offer to a worker and every stored record.
const maxNameBytes = 16 << 10

// Names returns names as a sorted list without duplicates. If they exceed maxNameBytes, the list is
// truncated and its More field is set.
func Names(names []string) filename.List { return NamesOfLayers([][]string{names})[0] }

// NamesOfLayers returns a sorted list of file names for each layer. Once the lists together reach
// maxNameBytes, further names are omitted and the affected lists have More set.
func NamesOfLayers(layers [][]string) (lists []filename.List) {
	left := maxNameBytes

	for _, names := range layers {
		var list filename.List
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

// Union returns the files that are in a or b, truncated to the size limit of a list.
func Union(a, b filename.List) filename.List {
	both := Names(slices.Concat(a.Names, b.Names))
	both.More = both.More || a.More || b.More
	return both
}

// Except returns a copy of list without the names for which isRemoved is true. list.More is
// preserved, because the files that it stands for can't be checked.
func Except(list filename.List, isRemoved func(name string) bool) filename.List {
	rest := filename.List{More: list.More}
	for _, name := range list.Names {
		if !isRemoved(name) {
			rest.Names = append(rest.Names, name)
		}
	}
	return rest
}
