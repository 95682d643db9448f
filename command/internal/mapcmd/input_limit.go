package mapcmd

import (
	"fmt"
	"slices"
)

// maxDetachedTasks is the most tasks that a detached job may have.
// The agent stores all of them, at about 200 bytes each, before the first one starts.
// A foreground job may have more tasks, but its list is then not stored.
const maxDetachedTasks = 10_000_000

// checkDetachedSize rejects a range or product with more than maxDetachedTasks tasks, before any task is sent.
func (t *inputTable) checkDetachedSize() error {
	isProduct := len(t.groups) > 1
	if !t.o.Detach || t.o.array == nil && !isProduct {
		return nil
	}

	maxRows := t.maxDetachedRows()
	rows := int64(1)
	tooMany := false
	for _, group := range t.groups {
		// Counting one row beyond the limit is enough to know that the product is too large.
		size, err := countRows(group, maxRows/rows+1)
		if err != nil || size == 0 {
			return err
		}

		if size > maxRows/rows {
			tooMany = true // unless a later source is empty
			size = maxRows / rows
		}
		rows *= size
	}
	if !tooMany {
		return nil
	}

	subject := "-array produces"
	if isProduct {
		subject = "combining the lists produces"
	}
	return t.tooManyTasks(subject)
}

// maxDetachedRows returns how many rows make maxDetachedTasks tasks.
func (t *inputTable) maxDetachedRows() int64 {
	return int64(maxDetachedTasks) * int64(max(1, t.o.perTask))
}

// longListTasks is the number of tasks after which the rest of a detached job's list is counted.
// Until then, tasks are sent as their inputs arrive. It exceeds all other reading ahead.
const longListTasks = 10_000

// checkRestOfList rejects a detached job's list if it has more than maxDetachedTasks tasks. Reading the
// list is much faster than sending its tasks. It must be called after exactly longListTasks tasks.
func (t *inputTable) checkRestOfList() error {
	hasKnownSize := slices.ContainsFunc(t.lists, func(l *valueList) bool { return l.size >= 0 })
	if !t.o.Detach || len(t.groups) > 1 || hasKnownSize {
		return nil
	}

	for _, l := range t.lists {
		l.kept.Close() // these values have been used
		l.again = l.kept.Reader()
	}

	left := t.maxDetachedRows() - longListTasks*int64(max(1, t.o.perTask))
	rows, err := countRows(t.lists, left+1)
	if rows > left {
		return t.tooManyTasks("the list produces")
	}

	for _, l := range t.lists {
		l.again = l.kept.Reader()
	}
	return err
}

// readWholeList keeps and counts all values of l, unless they are too many for a detached job.
func (t *inputTable) readWholeList(l *valueList) error {
	if t.o.Detach {
		tooMany, err := l.readAhead(t.maxDetachedRows() + 1)
		if tooMany {
			return t.tooManyTasks("the list produces")
		}
		if err != nil {
			return err
		}
	}
	return l.readAll()
}

func (t *inputTable) tooManyTasks(subject string) error {
	return fmt.Errorf("%s more than %d tasks, which is the limit with %s; hint: split the inputs into several jobs, or give each task more work",
		subject, maxDetachedTasks, t.o.LastingFlag())
}

// countRows returns the length of the shortest list in a linked group, counting no further than
// most. Any values that it reads are kept for the tasks.
func countRows(group []*valueList, most int64) (int64, error) {
	for _, l := range group {
		if l.size >= 0 {
			most = min(most, int64(l.size))
		}
	}

	// The lists are read in step, because one of them may be endless.
	for rows := int64(0); rows < most; rows++ {
		unknown := false
		for _, l := range group {
			if l.size >= 0 {
				continue
			}

			unknown = true
			found, err := l.readAhead(rows + 1)
			if !found {
				return rows, err
			}
		}
		if !unknown {
			break
		}
	}
	return most, nil
}

// readAhead keeps the first n values of the list, and reports whether it has that many.
func (l *valueList) readAhead(n int64) (bool, error) {
	defer func(keep bool) { l.keep = keep }(l.keep)
	l.keep = true

	for int64(l.kept.Count) < n {
		_, ok, err := l.next()
		if !ok {
			return false, err
		}
	}
	return true, nil
}
