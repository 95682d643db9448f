package retention

import "github.com/scagent/scagent/tasks"

// deliveredValues lists the large values of functions that the clients of attended batches have read, the oldest first.
// They stay only for later questions about their tasks, so they need not wait for the end of their batch to be removed.
type deliveredValues struct {
	values []deliveredValue
	bytes  int64
}

type deliveredValue struct {
	run, task tasks.ID
	bytes     int64
}

// ValueDelivered notes that the client of a batch has read the large value of a task.
func (s *Store) ValueDelivered(run, task tasks.ID, bytes int64) {
	v := deliveredValue{run, task, bytes}
	list := &s.deliveredValues
	list.values = append(list.values, v)
	list.bytes += v.bytes

	s.TrimDeliveredValues(s.limits.Bytes / 2)
}

// TrimDeliveredValues removes the oldest values until at most maxBytes are left. It reports whether it removed any.
func (s *Store) TrimDeliveredValues(maxBytes int64) (removed bool) {
	list := &s.deliveredValues
	for len(list.values) > 0 && list.bytes > maxBytes {
		oldest := list.values[0]
		list.values = list.values[1:]
		list.bytes -= oldest.bytes

		if item := s.byID[oldest.run]; item != nil && len(item.Files[oldest.task]) > 0 {
			s.RemoveFiles(oldest.run, oldest.task)
			removed = true
		}
	}
	return removed
}
