package top

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/command/internal/render"
)

// gpuColumn is the index of the GPUS column in the members pane, after SLOTS.
const gpuColumn = 3

// addGPUs inserts a GPUS column into columns and cells if any member has GPUs, and returns the new
// columns. window contains the visible rows.
func (l *list) addGPUs(columns []column, window []row, cells [][]string) []column {
	if !slices.ContainsFunc(l.unfiltered, func(r row) bool { return gpusOf(r) != "" }) {
		return columns
	}

	for i, r := range window {
		cells[i] = slices.Insert(cells[i], gpuColumn, cmp.Or(gpusOf(r), "-"))
	}
	return slices.Insert(columns, gpuColumn, column{"GPUS", 9, true})
}

// gpusOf returns the cell for a member that has GPUs and hasn't left, and "" for any other row.
func gpusOf(r row) string {
	k, isMember := r.(*member)
	if !isMember || k.rank == rankGone {
		return ""
	}
	return render.GPUs(&k.Member)
}
