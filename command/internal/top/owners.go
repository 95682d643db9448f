package top

import "slices"

// ownerColumn is the place of the owners among the columns of the runs' pane.
const ownerColumn = 5

// addOwners adds a column of owners to the cells of the visible runs, if the pane has several owners.
func (l *list) addOwners(columns []column, window []row, cells [][]string, width int) []column {
	if !hasSeveralOwners(l.unfiltered) {
		return columns
	}

	for i, r := range window {
		cells[i] = slices.Insert(cells[i], ownerColumn, r.(*run).Owner)
	}
	return slices.Insert(columns, ownerColumn, column{"OWNER", width / 5, false})
}

// hasSeveralOwners reports whether rows are runs of different owners. Jobs of older versions have no owner.
func hasSeveralOwners(rows []row) bool {
	first := ""
	for _, r := range rows {
		job, isRun := r.(*run)
		switch {
		case !isRun || job.Owner == "":
		case first == "":
			first = job.Owner
		case job.Owner != first:
			return true
		}
	}
	return false
}
