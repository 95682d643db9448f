package top

import "slices"

// ownerColumn is the index of the OWNER column in the jobs pane.
const ownerColumn = 5

// addOwners inserts an OWNER column into columns and cells if the jobs have several owners, and
// returns the new columns. window contains the visible rows.
func (l *list) addOwners(columns []column, window []row, cells [][]string, width int) []column {
	if !hasSeveralOwners(l.unfiltered) {
		return columns
	}

	for i, r := range window {
		cells[i] = slices.Insert(cells[i], ownerColumn, r.(*run).Owner)
	}
	return slices.Insert(columns, ownerColumn, column{"OWNER", width / 5, false})
}

// hasSeveralOwners reports whether rows are runs of different owners. Some stored jobs have none.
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
